package main

import (
	"slices"
	"strings"
	"unicode"
)

// licence describes how to recognise a licence text.
type licence struct {
	name     string // SPDX identifier or family name
	allowed  bool
	phrases  []string // normalized phrases that must all appear
	excludes []string // phrases that indicate a similar but different licence
}

const redistribution = "redistribution and use in source and binary forms with or without modification " +
	"are permitted provided that the following conditions are met"

// licences lists the allowed permissive licences and known restrictive ones.
var licences = []licence{
	{name: "Apache-2.0", allowed: true, phrases: []string{"apache license version 2 0 january 2004"}},
	{name: "Apache-2.0", allowed: true, phrases: []string{"licensed under the apache license version 2 0"}},
	{name: "MIT", allowed: true, phrases: []string{
		"permission is hereby granted free of charge to any person obtaining a copy",
		"the software is provided as is without warranty of any kind",
	}},
	{name: "BSD-3-Clause", allowed: true, phrases: []string{redistribution, "neither the name"}, excludes: []string{"all advertising materials"}},
	{name: "BSD-2-Clause", allowed: true, phrases: []string{redistribution}, excludes: []string{"neither the name", "all advertising materials"}},
	{name: "ISC", allowed: true, phrases: []string{
		"permission to use copy modify and or distribute this software for any purpose with or without fee is hereby granted",
	}},
	{name: "BSD-4-Clause", phrases: []string{redistribution, "all advertising materials"}},
	{name: "GPL", phrases: []string{"gnu general public license"}},
	{name: "LGPL", phrases: []string{"gnu lesser general public license"}},
	{name: "AGPL", phrases: []string{"gnu affero general public license"}},
	{name: "MPL-2.0", phrases: []string{"mozilla public license"}},
	{name: "EPL", phrases: []string{"eclipse public license"}},
	{name: "CDDL", phrases: []string{"common development and distribution license"}},
	{name: "BUSL", phrases: []string{"business source license"}},
	{name: "SSPL", phrases: []string{"server side public license"}},
}

// recognise returns the licences found in text.
func recognise(text string) []licence {
	text = normalize(text)
	var found []licence
	for _, l := range licences {
		has := func(phrase string) bool { return strings.Contains(text, phrase) }
		if !slices.ContainsFunc(l.phrases, func(m string) bool { return !has(m) }) && !slices.ContainsFunc(l.excludes, has) {
			found = append(found, l)
		}
	}
	return found
}

// normalize reduces text to lower-case words separated by single spaces.
func normalize(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	}), " ")
}
