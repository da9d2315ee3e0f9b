package main

import (
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
)

type confluent struct{ format string }

func (confluent) registry() schemaregistry.Client {
	return must(schemaregistry.NewClient(schemaregistry.NewConfig(os.Getenv("REGISTRY"))))
}

func (c confluent) write(topic string, value order) []byte {
	registry := c.registry()
	if c.format == "PROTOBUF" {
		// This serializer registers the file and its imports.
		return must(must(protobuf.NewSerializer(registry, serde.ValueSerde, protobuf.NewSerializerConfig())).Serialize(topic, toMessage(value)))
	}
	subject, base := "money."+endings[c.format], schemaregistry.SchemaInfo{Schema: schemaFile("money", c.format), SchemaType: c.format}
	must(registry.Register(subject, base, false))
	references := []schemaregistry.Reference{{Name: referenceNames[c.format], Subject: subject, Version: must(registry.GetVersion(subject, base, false))}}
	must(registry.Register(topic+"-value", schemaregistry.SchemaInfo{Schema: schemaFile("order", c.format), SchemaType: c.format, References: references}, false))
	if c.format == "AVRO" {
		config := avrov2.NewSerializerConfig()
		config.AutoRegisterSchemas, config.UseLatestVersion = false, true
		return must(must(avrov2.NewSerializer(registry, serde.ValueSerde, config)).Serialize(topic, &value))
	}
	config := jsonschema.NewSerializerConfig()
	config.AutoRegisterSchemas, config.UseLatestVersion, config.EnableValidation = false, true, true
	return must(must(jsonschema.NewSerializer(registry, serde.ValueSerde, config)).Serialize(topic, &value))
}

func (c confluent) read(topic string, framed []byte) (value order) {
	switch c.format {
	case "AVRO":
		check(must(avrov2.NewDeserializer(c.registry(), serde.ValueSerde, avrov2.NewDeserializerConfig())).DeserializeInto(topic, framed, &value))
	case "JSON":
		config := jsonschema.NewDeserializerConfig()
		config.EnableValidation = true
		check(must(jsonschema.NewDeserializer(c.registry(), serde.ValueSerde, config)).DeserializeInto(topic, framed, &value))
	default:
		message := localMessage()
		check(must(protobuf.NewDeserializer(c.registry(), serde.ValueSerde, protobuf.NewDeserializerConfig())).DeserializeInto(topic, framed, message))
		value = fromMessage(message)
	}
	return value
}
