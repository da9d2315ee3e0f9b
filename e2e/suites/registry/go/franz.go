package main

import (
	"context"
	"encoding/json"
	"os"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

// franz has a registry client and the framing. The codecs are the application's.
type franz struct{ format string }

func (franz) registry() *sr.Client {
	return must(sr.NewClient(sr.URLs(os.Getenv("REGISTRY"))))
}

func (f franz) write(topic string, value order) []byte {
	ctx, registry := context.Background(), f.registry()
	var kind sr.SchemaType
	check(kind.UnmarshalText([]byte(f.format)))
	base := must(registry.CreateSchema(ctx, "money."+endings[f.format], sr.Schema{Schema: schemaFile("money", f.format), Type: kind}))
	references := []sr.SchemaReference{{Name: referenceNames[f.format], Subject: base.Subject, Version: base.Version}}
	own := must(registry.CreateSchema(ctx, topic+"-value", sr.Schema{Schema: schemaFile("order", f.format), Type: kind, References: references}))
	var index []int
	var payload []byte
	switch f.format {
	case "AVRO":
		avro.MustParse(base.Schema.Schema)
		payload = must(avro.Marshal(avro.MustParse(own.Schema.Schema), value))
	case "JSON":
		payload = must(json.Marshal(value))
	default:
		message := toMessage(value)
		index = []int{message.Descriptor().Parent().Index(), message.Descriptor().Index()}
		payload = must(proto.Marshal(message))
	}
	return append(must(new(sr.ConfluentHeader).AppendEncode(nil, own.ID, index)), payload...)
}

func (f franz) read(_ string, framed []byte) (value order) {
	ctx, registry, header := context.Background(), f.registry(), new(sr.ConfluentHeader)
	id, payload, err := header.DecodeID(framed)
	check(err)
	own := must(registry.SchemaByID(ctx, id))
	base := must(registry.SchemaByVersion(ctx, own.References[0].Subject, own.References[0].Version))
	switch own.Type {
	case sr.TypeAvro:
		avro.MustParse(base.Schema.Schema)
		check(avro.Unmarshal(avro.MustParse(own.Schema), payload, &value))
	case sr.TypeJSON:
		check(json.Unmarshal(payload, &value))
	default:
		index, payload, err := header.DecodeIndex(payload, 2)
		check(err)
		message := dynamicpb.NewMessage(compile(own.Schema, base.Schema.Schema).Messages().Get(index[0]).Messages().Get(index[1]))
		check(proto.Unmarshal(payload, message))
		value = fromMessage(message)
	}
	return value
}
