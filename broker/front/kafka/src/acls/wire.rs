//! ACLs and filters from Kafka's numbers, and back.

use kafka_wire::ErrorCode;
use kafka_wire::messages::{create_acls, delete_acls, describe_acls};
use machine::access::acl::{Acl, Filter, NameFilter, Operation, ResourceType};

use crate::topics::Failure;

/// In a filter, for every one of the enums.
const ANY: i8 = 1;
const MATCH: i8 = 2;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

pub(super) fn pattern_type(acl: &Acl) -> i8 {
    if acl.is_prefix { PREFIXED } else { LITERAL }
}

pub(super) fn permission_type(acl: &Acl) -> i8 {
    if acl.is_deny { DENY } else { ALLOW }
}

pub(super) fn created(given: &create_acls::AclCreation) -> Result<Acl, Failure> {
    let invalid = |text: &str| Failure::new(ErrorCode::InvalidRequest, text);
    let acl = Acl {
        resource: resource(given.resource_type).ok_or_else(|| invalid("Invalid resourceType."))?,
        is_prefix: flag(given.resource_pattern_type, PREFIXED, LITERAL)
            .ok_or_else(|| invalid("Invalid patternType."))?,
        name: given.resource_name.as_str().into(),
        principal: given.principal.as_str().into(),
        host: given.host.as_str().into(),
        operation: operation(given.operation).ok_or_else(|| invalid("Invalid operation."))?,
        is_deny: flag(given.permission_type, DENY, ALLOW)
            .ok_or_else(|| invalid("Invalid permissionType."))?,
    };
    acl.check().map_err(invalid)?;
    Ok(acl)
}

/// `None` if the request has an unknown enum value. The same holds for [`deleted`].
pub(super) fn described(given: &describe_acls::Request) -> Option<Filter<'_>> {
    Some(Filter {
        name: given.resource_name_filter.as_deref(),
        principal: given.principal_filter.as_deref(),
        host: given.host_filter.as_deref(),
        ..filter([
            given.resource_type_filter,
            given.pattern_type_filter,
            given.operation,
            given.permission_type,
        ])?
    })
}

pub(super) fn deleted(given: &delete_acls::DeleteAclsFilter) -> Option<Filter<'_>> {
    Some(Filter {
        name: given.resource_name_filter.as_deref(),
        principal: given.principal_filter.as_deref(),
        host: given.host_filter.as_deref(),
        ..filter([
            given.resource_type_filter,
            given.pattern_type_filter,
            given.operation,
            given.permission_type,
        ])?
    })
}

fn filter(
    [resource_type, pattern_type, operation_type, permission_type]: [i8; 4],
) -> Option<Filter<'static>> {
    Some(Filter {
        resource: any_or(resource_type, resource)?,
        pattern: match pattern_type {
            ANY => NameFilter::Any,
            MATCH => NameFilter::Match,
            LITERAL => NameFilter::Literal,
            PREFIXED => NameFilter::Prefixed,
            _ => return None,
        },
        operation: any_or(operation_type, operation)?,
        is_deny: any_or(permission_type, |number| flag(number, DENY, ALLOW))?,
        name: None,
        principal: None,
        host: None,
    })
}

fn any_or<T>(number: i8, read: impl Fn(i8) -> Option<T>) -> Option<Option<T>> {
    if number == ANY {
        Some(None)
    } else {
        read(number).map(Some)
    }
}

fn flag(number: i8, yes: i8, no: i8) -> Option<bool> {
    (number == yes || number == no).then_some(number == yes)
}

fn resource(number: i8) -> Option<ResourceType> {
    ResourceType::ALL
        .into_iter()
        .find(|resource| *resource as i8 == number)
}

fn operation(number: i8) -> Option<Operation> {
    Operation::ALL
        .into_iter()
        .find(|operation| *operation as i8 == number)
}
