package request

// OrEmpty converts null to the empty string.
func OrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// OrNull converts the empty string to null.
func OrNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
