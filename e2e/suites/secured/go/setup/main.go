// Command setup lets the users of the suite use the topics and groups that begin with "allowed-".
package main

import (
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"secured"
)

func main() {
	scram := flag.Bool("scram", false, "give the user app its SCRAM credentials")
	token := flag.Bool("token", false, "write a delegation token of app to the files token-id and token-hmac")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(flag.Arg(0)), kgo.DialTLSConfig(secured.TLS("")),
		kgo.SASL(plain.Auth{User: "admin", Pass: "admin-secret"}.AsMechanism()))
	check(err)
	admin := kadm.NewClient(client)
	created, err := admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:app", "User:plain", "User:certified").AllowHosts().
		Topics("allowed-").Groups("allowed-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll))
	check(err)
	for _, acl := range created {
		check(acl.Err)
	}
	if *scram {
		for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
			altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "app", Mechanism: mechanism, Iterations: 4096, Password: "app-secret"}})
			check(errors.Join(err, altered.Error()))
		}
	}
	if *token {
		made, err := admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Owner: &kadm.Principal{Type: "User", Name: "app"}})
		check(err)
		check(os.WriteFile(secured.Path("token-id"), []byte(made.TokenID), 0o600))
		check(os.WriteFile(secured.Path("token-hmac"), []byte(base64.StdEncoding.EncodeToString(made.HMAC)), 0o600))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
