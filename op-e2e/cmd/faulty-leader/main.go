// Command faulty-leader held one operator of a chaos run into a faulty leader. It is a program of its own, because releases
// have the devnet, and must not have this code.
//
// It stands between each op-node and its op-geth of one chain. The faulty operator's fills get one transaction that no mempool
// has. The other operators' clients then answer as if that transaction were slow to run or to store. So it costs them the same
// time on any machine, and all nodes run the released programs.
//
// The first argument is the address at which it takes an order. The others are <listen>=<client>, one for each node.
package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// order is the body of a request that begins or ends a tactic. The answer counts the calls that the tactic before has held up at
// the other nodes.
type order struct {
	Tactic    string // "": all are honest
	Leader    int
	Chain     uint64
	BlockTime time.Duration
}

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: faulty-leader <address for orders> <listen>=<client>…")
		os.Exit(2)
	}
	var current atomic.Pointer[play]
	failed := make(chan error)
	serve := func(addr string, h http.Handler) { failed <- http.ListenAndServe(addr, h) }
	for node, pair := range os.Args[2:] {
		listen, client, _ := strings.Cut(pair, "=")
		go serve(listen, newProxy(node, client, &current))
	}
	go serve(os.Args[1], takeOrders(&current))
	fmt.Fprintln(os.Stderr, "faulty-leader:", <-failed)
	os.Exit(1)
}

func takeOrders(current *atomic.Pointer[play]) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var o order
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		next, err := newPlay(o)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		var held int64
		if before := current.Swap(next); before != nil {
			held = before.suffered.Load()
		}
		fmt.Fprint(w, held)
	}
}
