package secured

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const patience = 90 * time.Second

func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// address is the value of a variable of ../run. Apache Kafka has no listener for some of them.
func address(t *testing.T, variable string) string {
	if os.Getenv(variable) == "" {
		t.Skip("no listener ", variable)
	}
	return os.Getenv(variable)
}

// ownName is a topic, group or queue that the users of the suite may use.
func ownName(t *testing.T) string { return "allowed-" + strings.ReplaceAll(t.Name(), "/", "-") }

func messages() []string {
	var all []string
	for i := range 20 {
		// The larger ones span several TLS records.
		all = append(all, fmt.Sprint(i, strings.Repeat("x", i*2000)))
	}
	return all
}

// Renewals counts the logins since a client last opened a connection.
type Renewals struct{ count atomic.Int32 }

func (r *Renewals) dialled()  { r.count.Store(-1) }
func (r *Renewals) loggedIn() { r.count.Add(1) }

// await sends until the client has logged in twice more without a new connection. A refused login would cause one.
func (r *Renewals) await(t *testing.T, send func() error) {
	for ctx := within(t); ; time.Sleep(20 * time.Millisecond) {
		check(t, ctx.Err())
		before := r.count.Load()
		check(t, send())
		if before >= 2 && r.count.Load() >= before {
			return
		}
	}
}
