package main

import (
	"reflect"
	"slices"
	"testing"
)

func TestAnOfferedAPIWithoutARowIsNamed(t *testing.T) {
	missing := withoutRow(map[int16][2]int16{0: {3, 13}, 88: {0, 0}})
	if !slices.Equal(missing, []string{"StreamsGroupHeartbeat (88)"}) {
		t.Fatal(missing)
	}
}

func TestARecordingIsReadAsWritten(t *testing.T) {
	written := Recording{
		Versions: map[int16][2]int16{3: {0, 13}},
		Cases: map[string][]Step{"table/Metadata": {
			{Name: "no login", End: "closed", Fields: map[string]string{}},
			{Name: "denied", End: "answered", Fields: map[string]string{"Topics[t].ErrorCode": "29", "empty": "", "name": "CN=a"}},
		}},
	}
	read, err := parseRecording(written.String())
	if err != nil || !reflect.DeepEqual(read, written) {
		t.Fatal(read, err)
	}
}

func TestEveryCaseIsRecorded(t *testing.T) {
	recording, err := loadRecording("../access/recorded")
	if err != nil {
		t.Fatal(err)
	}
	for name := range accessCases {
		if len(recording.Cases[name]) == 0 {
			t.Errorf("%s is not recorded", name)
		}
	}
	for name := range recording.Cases {
		if accessCases[name] == nil {
			t.Errorf("%s is recorded and is no case", name)
		}
	}
}
