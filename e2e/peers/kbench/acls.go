package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// manyACLs lets ANONYMOUS use the topics that begin with prefix and every group. The other rules are near misses: a tenth
// gives other users the same prefix, and the rest name similar topics, for this user and for others, some of them denied.
func manyACLs(count int, prefix string) []kmsg.CreateACLsRequestCreation {
	const self = "User:ANONYMOUS"
	own := kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: prefix, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
		Principal: self, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	groups, denied := own, own
	groups.ResourceType, groups.ResourceName, groups.ResourcePatternType = kmsg.ACLResourceTypeGroup, "*", kmsg.ACLResourcePatternTypeLiteral
	denied.ResourceName, denied.PermissionType = prefix+"-denied", kmsg.ACLPermissionTypeDeny
	var acls []kmsg.CreateACLsRequestCreation
	for i := range count - 3 {
		acl := own
		acl.Principal = fmt.Sprint("User:user-", i)
		if i%10 != 0 {
			acl.ResourceName = fmt.Sprint(prefix, "-", i)
			if i%2 == 0 {
				acl.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
			}
			if i%3 == 0 {
				acl.Principal = self
			}
			if i%7 == 0 {
				acl.PermissionType = kmsg.ACLPermissionTypeDeny
			}
		}
		acls = append(acls, acl)
	}
	return append(acls, own, groups, denied)
}

// doACLs creates them, and waits until the last one is enforced.
func doACLs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	cl := client(base()...)
	acls := manyACLs(*count, *prefix)
	for some := range slices.Chunk(acls, 1000) {
		resp, err := (&kmsg.CreateACLsRequest{Creations: some}).RequestWith(ctx, cl)
		die(err)
		for _, result := range resp.Results {
			die(kerr.ErrorForCode(result.ErrorCode))
		}
	}
	awaitDenied(ctx, cl, *prefix+"-denied")
	emit(map[string]any{"acls": len(acls)})
}

func awaitDenied(ctx context.Context, cl *kgo.Client, topic string) {
	for ctx.Err() == nil {
		if m, err := rawMeta(ctx, cl, topic); err == nil && m.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
			return
		}
	}
	die(errors.New("the broker does not enforce the ACLs"))
}
