package main

import (
	"context"
	"encoding/json"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

func compile(orderText, moneyText string) protoreflect.FileDescriptor {
	sources := protocompile.SourceAccessorFromMap(map[string]string{"order.proto": orderText, "money.proto": moneyText})
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: sources})}
	return must(compiler.Compile(context.Background(), "order.proto"))[0]
}

func localMessage() *dynamicpb.Message {
	file := compile(schemaFile("order", "PROTOBUF"), schemaFile("money", "PROTOBUF"))
	return dynamicpb.NewMessage(file.Messages().ByName("Cart").Messages().ByName("Order"))
}

func toMessage(value order) *dynamicpb.Message {
	message := localMessage()
	check(protojson.Unmarshal(must(json.Marshal(value)), message))
	return message
}

func fromMessage(message protoreflect.Message) order {
	field := func(of protoreflect.Message, name protoreflect.Name) protoreflect.Value {
		return of.Get(of.Descriptor().Fields().ByName(name))
	}
	total := field(message, "total").Message()
	return order{field(message, "id").String(), money{field(total, "currency").String(), field(total, "cents").Int()}}
}
