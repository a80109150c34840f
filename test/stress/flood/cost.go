package main

import (
	"bytes"
	"crypto/pbkdf2"
	"encoding/base64"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"

	"golang.org/x/sync/errgroup"
)

const (
	password  = "a right password"
	mechanism = kafka.ScramSHA512
	nonce     = "abcdefghijklmnop" // SCRAM client nonce
)

// workload is what a client does on each new connection.
type workload struct {
	name, address string
	run           func(session) error
}

// cost prints the broker's CPU time per connection for each workload, one line per
// round. It fails if a SCRAM login costs more than --allowed times three ApiVersions
// requests, which take as many round trips. Both exclude the connection itself.
func cost(args []string) error {
	flags := flag.NewFlagSet("flood cost", flag.ContinueOnError)
	binary := flags.String("kaasd", "dist/kaasd", "kaasd `binary` to test")
	times := flags.Int("times", 2000, "connections per workload and round")
	rounds := flags.Int("rounds", 5, "number of rounds")
	concurrency := flags.Int("at-once", 8, "number of concurrent clients")
	allowed := flags.Float64("allowed", 1.5, "maximum median `ratio` of a login's CPU time to that of three ApiVersions requests")
	if err := flags.Parse(args); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "flood")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	broker, err := startBroker(options{kaasd: *binary, limit: "0"}, dir, attack{})
	if err != nil {
		return err
	}
	defer broker.stop()
	workloads, err := broker.workloads()
	if err != nil {
		return err
	}
	var ratios []float64
	for range *rounds {
		var each []time.Duration
		for _, v := range workloads {
			d, err := broker.cpuPerConnection(*times, *concurrency, v)
			if err != nil {
				return fmt.Errorf("%s: %w", v.name, err)
			}
			each = append(each, d)
			fmt.Printf("%s %v, ", v.name, d.Round(time.Microsecond))
		}
		versions, login := each[1]-each[0], each[2]-each[0]
		ratio := float64(login) / float64(versions)
		fmt.Printf("login alone %v (%.2fx)\n", login.Round(time.Microsecond), ratio)
		ratios = append(ratios, ratio)
	}
	slices.Sort(ratios)
	if median := ratios[len(ratios)/2]; median > *allowed {
		return fmt.Errorf("a login costs %.2f times three ApiVersions requests, want at most %g", median, *allowed)
	}
	return broker.stop()
}

// workloads returns an idle connection, three ApiVersions requests and a login, in that order.
func (t *target) workloads() ([]workload, error) {
	handshake, err := encode(kafka.KeySASLHandshake, 1, &message.SaslHandshakeRequest{Mechanism: mechanism.String()})
	if err != nil {
		return nil, err
	}
	versions, err := encode(kafka.KeyApiVersions, 2, &message.ApiVersionsRequest{})
	if err != nil {
		return nil, err
	}
	s, err := connect(t.sasl)
	if err != nil {
		return nil, err
	}
	defer s.nc.Close()
	keys, err := s.deriveKeys(handshake)
	if err != nil {
		return nil, err
	}
	return []workload{
		{"connection", t.sasl, func(session) error { return nil }},
		{"with 3 ApiVersions", t.plain, func(s session) error {
			for range 3 {
				if _, err := s.roundTrip(versions); err != nil {
					return err
				}
			}
			return nil
		}},
		{"with login", t.sasl, func(s session) error { return keys.login(s, handshake) }},
	}, nil
}

// cpuPerConnection returns the broker's mean CPU time over n connections.
func (t *target) cpuPerConnection(n, concurrency int, v workload) (time.Duration, error) {
	before, err := t.cpuTime()
	if err != nil {
		return 0, err
	}
	var next atomic.Int64
	var all errgroup.Group
	for range concurrency {
		all.Go(func() error {
			for next.Add(1) <= int64(n) {
				s, err := connect(v.address)
				if err != nil {
					return err
				}
				err = v.run(s)
				s.nc.Close()
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		return 0, err
	}
	after, err := t.cpuTime()
	return (after - before) / time.Duration(n), err
}

// cpuTime sums the CPU time of all threads of the process.
func (t *target) cpuTime() (sum time.Duration, err error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", t.process.PID()))
	if err != nil {
		return 0, err
	}
	for _, path := range threads {
		text, err := os.ReadFile(path)
		if err != nil {
			return 0, err
		}
		ran, _, _ := strings.Cut(string(text), " ")
		ns, err := strconv.ParseInt(ran, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", path, err)
		}
		sum += time.Duration(ns)
	}
	return sum, nil
}

// scramKeys caches the keys derived from the password (RFC 5802), which keeps logins
// cheap for the client.
type scramKeys struct{ clientKey, storedKey []byte }

// deriveKeys runs a SCRAM exchange far enough to obtain the salt and iteration count.
func (s session) deriveKeys(handshake []byte) (p scramKeys, err error) {
	if _, err := s.roundTrip(handshake); err != nil {
		return p, err
	}
	first, err := s.token("n,,n=" + user + ",r=" + nonce)
	if err != nil {
		return p, err
	}
	parts := strings.Split(string(first), ",") // r=nonce,s=salt,i=iterations
	if len(parts) != 3 {
		return p, fmt.Errorf("malformed SCRAM server-first message %q", first)
	}
	salt, err := base64.StdEncoding.DecodeString(parts[1][2:])
	if err != nil {
		return p, err
	}
	iterations, err := strconv.Atoi(parts[2][2:])
	if err != nil {
		return p, err
	}
	salted, err := pbkdf2.Key(mechanism.Hash, password, salt, iterations, mechanism.KeySize())
	if err != nil {
		return p, err
	}
	p.clientKey = mechanism.HMAC(salted, "Client Key")
	p.storedKey = mechanism.Sum(p.clientKey)
	return p, nil
}

// login runs a complete SCRAM exchange.
func (p scramKeys) login(s session, handshake []byte) error {
	if _, err := s.roundTrip(handshake); err != nil {
		return err
	}
	bare := "n=" + user + ",r=" + nonce
	first, err := s.token("n,," + bare)
	if err != nil {
		return err
	}
	fullNonce, _, _ := bytes.Cut(first, []byte(","))
	final := "c=biws," + string(fullNonce)
	proof := mechanism.HMAC(p.storedKey, bare+","+string(first)+","+final)
	for i := range proof {
		proof[i] ^= p.clientKey[i]
	}
	_, err = s.token(final + ",p=" + base64.StdEncoding.EncodeToString(proof))
	return err
}

// token sends a SASL token and returns the broker's token.
func (s session) token(text string) ([]byte, error) {
	frame, err := encode(kafka.KeySASLAuthenticate, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte(text)})
	if err != nil {
		return nil, err
	}
	payload, err := s.roundTrip(frame)
	if err != nil {
		return nil, err
	}
	return tokenOf(payload)
}
