package stored

// UserPatterns returns Users in order, without those that another covers.
func (t *Tenant) UserPatterns() []string {
	patterns := make([]string, len(t.patterns))
	for i, p := range t.patterns {
		patterns[i] = p.String()
	}
	return patterns
}
