//go:build e2e

package cluster

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

func stopBroker(s *scenario) {
	victim, others := s.pick()
	s.must(victim.Stop())
	s.awaitServing(others)
	s.must(victim.Start())
}

func stopAllBrokers(s *scenario) {
	s.stopAll()
	s.must(s.Start())
}

func (s *scenario) stopAll() {
	var g errgroup.Group
	for _, n := range s.Nodes {
		g.Go(n.Stop)
	}
	s.must(g.Wait())
}

func joinAndLeave(s *scenario) {
	added := s.AddNode()
	s.must(added.Start())
	s.awaitHealthy()
	s.must(added.Stop())
	s.RemoveLast()
}

func killBroker(s *scenario) {
	victim, others := s.pick()
	victim.Kill()
	s.awaitVerdict(others[0], "broker %d has been down", victim.ID)
	s.awaitServing(others)
	s.must(victim.Start())
}

// restartBroker starts a broker while the others are still evicting its predecessor.
func restartBroker(s *scenario) {
	victim, _ := s.pick()
	victim.KillAndRestart(s.t)
}

func loseDisk(s *scenario) {
	victim, others := s.pick()
	victim.Kill()
	s.awaitVerdict(others[0], "broker %d has been down", victim.ID)
	s.must(os.RemoveAll(victim.DataDir))
	s.awaitServing(others)
	s.must(victim.Start())
}

// loseMachine closes no connection until the lease has ended.
func loseMachine(s *scenario) {
	victim, others := s.pick()
	victim.Pause()
	s.awaitLeaders(others)
	victim.Kill()
	s.must(os.RemoveAll(victim.DataDir))
	s.awaitServing(others)
	s.must(victim.Start())
}

func wipeBrokers(s *scenario) {
	s.Kill()
	for _, n := range s.Nodes {
		s.must(os.RemoveAll(n.DataDir))
	}
	s.must(s.Start())
}

func pauseBroker(s *scenario) {
	victim, others := s.pick()
	victim.Pause()
	s.awaitVerdict(others[0], "broker %d has been down", victim.ID)
	s.awaitServing(others)
	victim.Resume()
}

// pauseBrokerBriefly resumes a broker shortly before or after its lease expires.
func pauseBrokerBriefly(s *scenario) {
	victim, _ := s.pick()
	victim.Pause()
	time.Sleep(s.lease - time.Second)
	s.sleepUpTo(1500 * time.Millisecond)
	victim.Resume()
}

// killDuringTakeover kills a successor while it reads a dead broker's WAL.
func killDuringTakeover(s *scenario) { s.eventually(s.tryKillDuringTakeover) }

func (s *scenario) tryKillDuringTakeover() (err error) {
	first, others := s.pick()
	reads := holdRequests(func(r *http.Request) bool { return r.Method == http.MethodGet && isWAL(r) }, others...)
	defer reads.release()
	first.Kill()
	select {
	case second := <-reads.arrived:
		second.Kill()
		reads.release()
		s.awaitServing(s.except(first, second))
	case <-time.After(5 * s.lease):
		err = errors.New("no successor read the WAL") // all logs were just checkpointed
	}
	reads.release()
	s.must(s.Start())
	s.awaitHealthy()
	return err
}

// killDuringCheckpoint kills a broker between the uploads of a segment and its manifest.
// The manifest arrives after the takeover.
func killDuringCheckpoint(s *scenario) {
	victim, others := s.pick()
	uploads := holdRequests(isManifestUpload, victim)
	defer uploads.release()
	receive(s, uploads.arrived, "the upload of a manifest").Kill()
	s.awaitServing(others)
	uploads.release()
	s.must(victim.Start())
}

func isManifestUpload(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".manifest")
}

func killDuringHandover(s *scenario) {
	victim, others := s.pick()
	go victim.Process.Stop()
	s.sleepUpTo(200 * time.Millisecond)
	victim.Kill()
	s.awaitServing(others)
	s.must(victim.Start())
}
