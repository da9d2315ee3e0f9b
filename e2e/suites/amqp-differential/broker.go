package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"time"
)

// A Broker is where cases are played: AMQP's host:port, the URL of the management API, and the path of rabbitmqctl.
type Broker struct{ address, management, ctl string }

var httpClient = http.Client{Timeout: 30 * time.Second}

// call carries out `api METHOD PATH name=value ...` as guest; the named values are the body.
func (b Broker) call(d *doing) error {
	var body []byte
	if fields := d.args[2:]; len(fields) > 0 {
		var err error
		if body, err = json.Marshal(Value{Type: 'F', Table: fields}.plain()); err != nil {
			return err
		}
	}
	request, err := http.NewRequest(d.word(0), b.management+"/api/"+d.word(1), bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.SetBasicAuth("guest", "guest")
	request.Header.Set("Content-Type", "application/json")
	response, err := httpClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode < 300 {
		return nil
	}
	told, _ := io.ReadAll(response.Body)
	return fmt.Errorf("%d %s", response.StatusCode, told)
}

// control carries out `ctl WORD ...`, for what RabbitMQ's API has no path for.
func (b Broker) control(d *doing) error {
	var words []string
	for n := range d.args {
		words = append(words, d.word(n))
	}
	if told, err := exec.Command(b.ctl, words...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %q", err, told)
	}
	return nil
}

// plain is the value as JSON has it.
func (v Value) plain() any {
	switch v.Type {
	case 'S':
		return v.Text
	case 't':
		return v.Number != 0
	case 'F':
		object := map[string]any{}
		for _, e := range v.Table {
			object[e.Name] = e.Value.plain()
		}
		return object
	}
	return v.Number
}
