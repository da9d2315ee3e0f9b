module mbench

go 1.27.0
