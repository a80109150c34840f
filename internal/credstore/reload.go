package credstore

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/input/watch"
)

var errMissing = errors.New("the file is missing")

// load implements watch.Source.Load.
func (s *Store) load(a watch.Attempt) (changed bool, detail string, err error) {
	old := s.Snapshot()
	unchanged := fmt.Sprintf("%d users", len(old.Users))
	if s.path == "" {
		return false, unchanged, nil
	}
	s.resolved, _ = filepath.EvalSymlinks(s.path)
	budget := s.budget
	if a.Trigger == watch.TriggerStart {
		budget = 0
	} else if budget > 0 && old.reloadMemory > budget {
		// An oversized file was loaded at startup and leaves less for the new one.
		budget = max(budget-2*(old.reloadMemory-budget), budget/4)
	}
	s.collectIfLarge(old)
	data, err := readWithin(a.Read, s.path, budget)
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case old.SHA256 == "" && (missing || err == nil && isEmpty(data)):
		if a.Trigger == watch.TriggerStart {
			s.log.Warn("credentials file is missing or empty; its users are loaded when it appears", zap.String("file", s.path))
		}
		return false, unchanged, nil
	case missing:
		return false, "", errMissing
	case err != nil:
		return false, "", err
	case digest(data) == old.SHA256:
		return false, unchanged, nil
	}
	next, warnings, err := parseWithin(data, budget)
	if err == nil && s.check != nil {
		err = s.check(next)
	}
	if err != nil {
		return false, "", err
	}
	s.collectIfLarge(next)
	c := s.apply(a, old, next)
	if a.Trigger != watch.TriggerStart {
		auditChanges(watch.NewAudit(s.audit, s.path), old, next, s.forecast)
	}
	s.logWarnings(warnings)
	return true, fmt.Sprintf("%d users, %d added, %d removed, %d with changed quotas", len(next.Users), c.added, c.removed, c.quotas), nil
}

// apply activates next and passes it to the subscribers.
func (s *Store) apply(a watch.Attempt, old, next *Snapshot) change {
	s.current.Store(next)
	s.metrics.count(next)
	c := compare(old, next)
	var extra []zap.Field
	for _, f := range s.subscribers {
		extra = append(extra, f(old, next)...)
	}
	message := "credentials reloaded"
	if a.Trigger == watch.TriggerStart {
		message = "credentials loaded"
	}
	s.log.Info(message, append([]zap.Field{
		zap.String("trigger", string(a.Trigger)), zap.Int("users", len(next.Users)), zap.Int("added", c.added), zap.Int("removed", c.removed),
		zap.Int("quotas_changed", c.quotas), zap.String("sha256", next.SHA256[:6]), zap.Duration("took", time.Since(a.Now)),
		zap.String("file", s.resolved),
	}, extra...)...)
	if s.budget > 0 && next.reloadMemory > s.budget {
		s.log.Warn("credentials file is too large to reload; changes will be rejected until memory.limit is raised",
			zap.String("file", s.path), zap.Int64("needed_bytes", next.reloadMemory), zap.Int64("budget_bytes", s.budget))
	}
	return c
}

var warningMessages = [...]string{
	CannotLogIn:  "credentials: some users cannot log in",
	Plaintext:    "credentials: some users have a plaintext password",
	Duplicate:    "credentials: duplicate entries; the last one applies",
	Newer:        "credentials: the file version is newer than this kaasd supports",
	Unknown:      "credentials: unknown fields are ignored",
	UnmatchedACL: "credentials: some ACLs may match nothing",
	MistypedName: "credentials: some values of username or tlsCN may be mistyped",
	NotObserved:  "credentials: some quotas stay enforced, although their entry has the mode observe",
}

// logWarnings logs one line per kind, so that a large file cannot flood the log.
func (s *Store) logWarnings(warnings []Finding) {
	first, count := map[Kind]Finding{}, map[Kind]int{}
	for _, f := range warnings {
		if count[f.Kind]++; count[f.Kind] == 1 {
			first[f.Kind] = f
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(first)) {
		level := zap.WarnLevel
		if kind == Unknown {
			level = zap.DebugLevel
		}
		s.log.Log(level, warningMessages[kind], zap.Int("count", count[kind]), zap.String("first", first[kind].Error()))
	}
}
