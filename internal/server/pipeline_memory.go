package server

import (
	"sync"

	"kaasd/internal/limit/turns"
)

const (
	// Pipelines get this fraction of Options.RequestMemory on top of it, so a lower divisor adds to the broker's
	// total. With a higher one, fewer requests share a commit. 16 MiB are about 15,000 small responses.
	pipelinedFraction = 4

	// responseOverhead estimates the bytes of a waiting response apart from its payload and Response.WaitBytes.
	responseOverhead = 768
)

// memory estimates the bytes that r holds while it waits.
func (r Response) memory() int64 {
	bytes := responseOverhead + r.WaitBytes
	if r.Payload != nil {
		bytes += 2 * r.Payload.Size() // its buffer may be half empty
	}
	return int64(bytes)
}

// pipelineMemory is the budget of all pipelines. Nothing waits for it: a connection that gets none
// waits for its own commits.
//
// A pipeline grows only while half of what it holds stays free, and half of what its tenant holds. So one
// connection takes at most half of the budget, and one tenant two thirds. What they leave goes to those that
// hold less, and busy ones tend to equal parts.
type pipelineMemory struct {
	mu      sync.Mutex
	free    int64
	tenants map[turns.Tenant]*pipelineTenant
}

// pipelineTenant is a tenant with open shares.
type pipelineTenant struct {
	key    turns.Tenant
	held   int64
	shares int
}

// pipelineShare is the part of one pipeline. It is open while that is not empty.
type pipelineShare struct {
	tenant *pipelineTenant
	held   int64
}

func newPipelineMemory(requestMemory int64) *pipelineMemory {
	return &pipelineMemory{free: requestMemory / pipelinedFraction, tenants: map[turns.Tenant]*pipelineTenant{}}
}

func (m *pipelineMemory) open(s *pipelineShare, tenant turns.Tenant) {
	key := tenant.Whole()
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.tenant = m.tenants[key]; s.tenant == nil {
		s.tenant = &pipelineTenant{key: key}
		m.tenants[key] = s.tenant
	}
	s.tenant.shares++
}

// close ends a share that holds nothing.
func (m *pipelineMemory) close(s *pipelineShare) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.tenant.shares--; s.tenant.shares == 0 {
		delete(m.tenants, s.tenant.key)
	}
	s.tenant = nil
}

// take adds bytes to s, and reports whether it could.
func (m *pipelineMemory) take(s *pipelineShare, bytes int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.free-bytes < (s.held+s.tenant.held)/2 {
		return false
	}
	m.add(s, bytes)
	return true
}

func (m *pipelineMemory) release(s *pipelineShare, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(s, -bytes)
}

func (m *pipelineMemory) add(s *pipelineShare, bytes int64) {
	m.free -= bytes
	s.held += bytes
	s.tenant.held += bytes
}
