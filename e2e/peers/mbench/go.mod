module mbench

go 1.26
