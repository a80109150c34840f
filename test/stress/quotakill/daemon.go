package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kaasd/test/harness"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// daemon is a running kaasd process.
type daemon struct{ *harness.Broker }

func start(binary, dir string) (*daemon, error) {
	b := &daemon{harness.NewBroker(binary, dir, "--quota-model", "kafka")}
	return b, b.Start()
}

// connect returns a client with retries disabled.
func connect(address string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(address), kgo.ClientID("quotakill"), kgo.RequestRetries(0), kgo.DialTimeout(time.Second))
}

// describe returns all quotas.
func (b *daemon) describe(ctx context.Context) (map[entity]values, error) {
	client, err := connect(b.Address)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	resp, err := client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrDescribeClientQuotasRequest())
	if err != nil {
		return nil, err
	}
	got := resp.(*kmsg.DescribeClientQuotasResponse)
	if got.ErrorCode != 0 {
		return nil, fmt.Errorf("describe: error %d", got.ErrorCode)
	}
	all := map[entity]values{}
	for _, e := range got.Entries {
		var names entity
		for _, c := range e.Entity {
			if err := names.set(c.Type, c.Name); err != nil {
				return nil, err
			}
		}
		if _, duplicate := all[names]; duplicate {
			return nil, errors.New("describe: duplicate entity " + names.String())
		}
		all[names] = values{}
		for _, v := range e.Values {
			all[names][v.Key] = v.Value
		}
	}
	return all, nil
}
