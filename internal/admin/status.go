package admin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant/tenantfile"
)

// Status is the response of /v1/status.
type Status struct {
	Version      string        `json:"version"`
	Started      time.Time     `json:"started"`
	ClusterID    string        `json:"cluster_id"`
	NodeID       int32         `json:"node_id"`
	Clustered    bool          `json:"clustered,omitempty"`
	QuotaModel   string        `json:"quota_model"`
	QuotaScope   string        `json:"quota_scope,omitempty"` // only in a cluster
	Listeners    []Listener    `json:"listeners"`
	Data         Data          `json:"data"`
	Credentials  Credentials   `json:"credentials"`
	Certificates *Certificates `json:"certificates,omitempty"` // only with a TLS listener
	HTTPConfig   *HTTPConfig   `json:"http_config,omitempty"`  // only with http.config.file
	Policy       *PolicyFile   `json:"policy,omitempty"`       // only with quota.policy.file
	Counts       Counts        `json:"counts"`

	TenantsFile *tenantfile.Status `json:"tenants_file,omitempty"` // only with tenants.file

	// AnonymousAdmin means that a client without a login may change quotas, tenants and ACLs.
	AnonymousAdmin bool   `json:"anonymous_admin"`
	HTTPUser       string `json:"http_user,omitempty"` // of this request
	// ClientFile is the path of an administrator's client file. Only kaasd demo knows one.
	ClientFile string `json:"client_file,omitempty"`
}

// StaleQuotaFiles describes each source of quotas whose latest version was rejected.
func (s *Status) StaleQuotaFiles() (problems []string) {
	add := func(file, err string) {
		if first, _, _ := strings.Cut(err, "\n"); first != "" {
			problems = append(problems, "changes to the "+file+" file are not active: "+first)
		}
	}
	add("credentials", s.Credentials.Error)
	if s.Policy != nil {
		add("policy", s.Policy.Error)
	}
	if s.TenantsFile != nil {
		add("tenant", s.TenantsFile.Error)
	}
	return problems
}

// Listener is a Kafka listener's bound and advertised address.
type Listener struct {
	Name       string `json:"name"`
	Protocol   string `json:"protocol"`
	Address    string `json:"address"`
	Advertised string `json:"advertised"`
}

// Data describes the data directory.
type Data struct {
	Dir       string `json:"dir"`
	SizeBytes int64  `json:"size_bytes"`
	Disk      *Disk  `json:"disk,omitempty"` // nil if unknown or in memory
}

// Disk describes the file system of the data directory.
type Disk struct {
	TotalBytes   int64 `json:"total_bytes"`
	FreeBytes    int64 `json:"free_bytes"`
	ReserveBytes int64 `json:"reserve_bytes"` // log.disk.reserve
}

// Credentials is the state of the credentials file.
type Credentials struct {
	File     string     `json:"file"`     // as configured; empty if there is none
	Resolved string     `json:"resolved"` // with symlinks resolved
	SHA256   string     `json:"sha256"`   // of the active content
	Users    int        `json:"users"`
	LastGood *time.Time `json:"last_good"`
	LastTry  *time.Time `json:"last_try"`
	Error    string     `json:"error"` // of the last reload; empty on success

	Unapplied []Unapplied `json:"unapplied,omitempty"`
	// LackingBrokers are the live brokers that have other content or do not respond. Only brokers=all asks them.
	LackingBrokers []kafka.BrokerID `json:"lacking_brokers,omitempty"`
}

// Unapplied counts the users whose entry in the credentials file does not apply for one reason.
type Unapplied struct {
	Reason string   `json:"reason"`
	Count  int      `json:"count"`
	Users  []string `json:"users"` // the first ones
}

// Certificates is the state of the TLS listeners' certificate files.
type Certificates struct {
	NotAfter     time.Time `json:"not_after"` // earliest expiry
	InForceSince time.Time `json:"in_force_since"`
	Error        string    `json:"error"` // of the last reload; empty on success
}

// HTTPConfig is the state of http.config.file and of the files that it names.
type HTTPConfig struct {
	NotAfter     *time.Time `json:"not_after,omitempty"` // earliest expiry of the certificate and client CAs; nil without TLS
	InForceSince time.Time  `json:"in_force_since"`
	Error        string     `json:"error"` // of the last reload; empty on success
}

// PolicyFile is the state of the quota policy file.
type PolicyFile struct {
	File         string    `json:"file"`
	SHA256       string    `json:"sha256"` // of the active content
	InForceSince time.Time `json:"in_force_since"`
	Error        string    `json:"error"` // of the last reload; empty on success
}

// Counts holds the numbers of the broker's objects.
type Counts struct {
	Connections int `json:"connections"`
	Topics      int `json:"topics"`
	Partitions  int `json:"partitions"`
	Quotas      int `json:"quotas"` // entities with a base quota or an override
	// ObservedQuotas counts the entries of the files with "mode: observe".
	ObservedQuotas int `json:"observed_quotas,omitempty"`
	// InactiveQuotas counts the entities whose stored quotas the quota model ignores.
	InactiveQuotas int `json:"inactive_quotas"`
	// OfflineLogs counts a single node's partitions and internal logs that reject all requests.
	OfflineLogs int `json:"offline_logs"`
}

func (s *Server) status(w http.ResponseWriter, r *http.Request) {
	status := s.deps.Status()
	status.HTTPUser, _, _ = r.BasicAuth()
	// After Status, so that the others are compared with no older content than it names.
	if peers := s.peers(); peers != nil && r.URL.Query().Get("brokers") == "all" {
		ctx, cancel := context.WithTimeout(r.Context(), peerTimeout)
		defer cancel()
		status.Credentials.LackingBrokers = peers.LackingCredentials(ctx)
	}
	writeJSON(w, status)
}
