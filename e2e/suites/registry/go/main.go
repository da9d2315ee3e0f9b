// registry CLIENT FORMAT TOPIC write|read: one order through the schema registry in REGISTRY.
// write prints the framed value. read takes one from standard input, and prints the order as JSON.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
)

type money struct {
	Currency string `json:"currency" avro:"currency"`
	Cents    int64  `json:"cents" avro:"cents"`
}

type order struct {
	ID    string `json:"id" avro:"id"`
	Total money  `json:"total" avro:"total"`
}

type client interface {
	write(topic string, value order) []byte
	read(topic string, framed []byte) order
}

func main() {
	name, format, topic, verb := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	var chosen client = confluent{format}
	if name == "franz-go" {
		chosen = franz{format}
	}
	if verb == "write" {
		must(os.Stdout.Write(chosen.write(topic, order{"o-1", money{"EUR", 1250}})))
	} else {
		check(json.NewEncoder(os.Stdout).Encode(chosen.read(topic, must(io.ReadAll(os.Stdin)))))
	}
}

// schemaFile reads money or order in one format.
func schemaFile(name, format string) string {
	return string(must(os.ReadFile("schemas/" + name + "." + endings[format])))
}

var (
	endings        = map[string]string{"AVRO": "avsc", "JSON": "json", "PROTOBUF": "proto"}
	referenceNames = map[string]string{"AVRO": "base.Money", "JSON": "money.json", "PROTOBUF": "money.proto"}
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
