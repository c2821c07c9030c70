//go:build ignore

// This program is a candidate of election/leader until its input ends. Its arguments are its identity, an address and an account.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election/leader"
)

func main() {
	identity := os.Args[1]
	e, err := leader.New(leader.Config{Name: "compat", Identity: identity, Servers: []leader.Server{{Name: "s1", Address: os.Args[2]}},
		User: os.Args[3], Password: os.Args[4], Interval: time.Second, Logger: zerolog.New(os.Stdout)})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	go func() {
		last := ""
		for range time.Tick(50 * time.Millisecond) {
			if now := e.Status().Leader; now != last {
				fmt.Println(identity, "sees", now)
				last = now
			}
		}
	}()
	err = e.Run(ctx, func(ctx context.Context) error {
		fmt.Println(identity, "begins")
		<-ctx.Done()
		fmt.Println(identity, "ends")
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
