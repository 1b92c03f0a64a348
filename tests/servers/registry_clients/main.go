// SPDX-License-Identifier: Apache-2.0
// Usage: client URL USER PASSWORD. Takes one subject through its life with franz-go's client, and prints its first id.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/sr"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect(holds bool, what string) {
	if !holds {
		panic("expected " + what)
	}
}

func main() {
	ctx := context.Background()
	client := must(sr.NewClient(sr.URLs(os.Args[1]), sr.BasicAuth(os.Args[2], os.Args[3])))
	order := sr.Schema{Schema: `{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"long"}]}`}
	breaking := sr.Schema{Schema: `{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"string"}]}`}
	first := must(client.CreateSchema(ctx, "go", order))
	expect(must(client.LookupSchema(ctx, "go", order)).ID == first.ID, "the same id")
	expect(!must(client.CheckCompatibility(ctx, "go", -1, breaking)).Is, "an incompatible schema")
	var refusal *sr.ResponseError
	_, err := client.CreateSchema(ctx, "go", breaking)
	expect(errors.As(err, &refusal) && refusal.StatusCode == 409, "a conflict")
	expect(client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, "go")[0].Err == nil, "a new level")
	expect(client.Compatibility(ctx, "go")[0].Level == sr.CompatNone, "that level")
	expect(must(client.CreateSchema(ctx, "go", breaking)).Version == 2, "version 2")
	invoice := must(client.CreateSchema(ctx, "go-invoice", sr.Schema{
		Schema:     `{"type":"record","name":"Invoice","fields":[{"name":"order","type":"shop.Order"}]}`,
		References: []sr.SchemaReference{{Name: "shop.Order", Subject: "go", Version: 1}},
	}))
	expect(must(client.SchemaReferences(ctx, "go", 1))[0].ID == invoice.ID, "a referrer")
	expect(len(must(client.Schemas(ctx, "go"))) == 2, "two versions")
	expect(client.Mode(ctx)[0].Mode == sr.ModeReadWrite, "a writable registry")
	for _, subject := range []string{"go-invoice", "go"} {
		must(client.DeleteSubject(ctx, subject, sr.SoftDelete))
		must(client.DeleteSubject(ctx, subject, sr.HardDelete))
	}
	fmt.Println(first.ID)
}
