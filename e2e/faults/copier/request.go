package main

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const frameBytesMax = 16 << 20

// A Request is a client's frame, with its length, and what the proxy has to know of it.
type Request struct {
	frame  []byte
	key    kmsg.Key
	client string
	// Set for a request that belongs to a transaction: v1 or v2.
	protocol string
	producer int64
	epoch    int16
}

func readFrame(from io.Reader) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(from, frame); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(frame)
	if length > frameBytesMax {
		return nil, fmt.Errorf("a frame of %d bytes", length)
	}
	frame = append(frame, make([]byte, length)...)
	_, err := io.ReadFull(from, frame[4:])
	return frame, err
}

func parseRequest(frame []byte) Request {
	reader := kbin.Reader{Src: frame[4:]}
	key, version, _ := kmsg.Key(reader.Int16()), reader.Int16(), reader.Int32()
	r := Request{frame: frame, key: key}
	if client := reader.NullableString(); client != nil {
		r.client = *client
	}
	body := key.Request()
	if body == nil {
		return r
	}
	if body.SetVersion(version); body.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	if body.ReadFrom(reader.Src) != nil {
		return r
	}
	belongs := func(producer int64, epoch int16, isV2 bool) {
		r.producer, r.epoch, r.protocol = producer, epoch, "v1"
		if isV2 {
			r.protocol = "v2"
		}
	}
	switch b := body.(type) {
	case *kmsg.ProduceRequest:
		var batch kmsg.RecordBatch
		if b.TransactionID != nil && len(b.Topics) > 0 && batch.ReadFrom(b.Topics[0].Partitions[0].Records) == nil {
			belongs(batch.ProducerID, batch.ProducerEpoch, version >= 12)
		}
	case *kmsg.AddPartitionsToTxnRequest:
		belongs(b.ProducerID, b.ProducerEpoch, false)
	case *kmsg.AddOffsetsToTxnRequest:
		belongs(b.ProducerID, b.ProducerEpoch, false)
	case *kmsg.TxnOffsetCommitRequest:
		belongs(b.ProducerID, b.ProducerEpoch, version >= 5)
	case *kmsg.EndTxnRequest:
		belongs(b.ProducerID, b.ProducerEpoch, version >= 5)
	}
	return r
}

// needsNewerEpoch says that the request may arrive late only after its producer was fenced. In version 1 all transactions of
// a producer have one epoch, so Kafka too applies a late EndTxn or TxnOffsetCommit to whichever transaction is open.
func (r Request) needsNewerEpoch() bool {
	return r.protocol == "v1" && (r.key == kmsg.EndTxn || r.key == kmsg.TxnOffsetCommit)
}
