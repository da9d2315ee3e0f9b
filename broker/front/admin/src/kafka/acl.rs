//! `/v1/acls`. A deletion names each ACL, so it takes no more than its caller has seen.

use api::admin::{ACL_CHANGES_MAX, AclBinding, AclFilter, AclPattern, ErrorCode, java_address};
use axum::extract::State;
use axum::http::StatusCode;
use axum::{Extension, Json};
use machine::access::acl::{Acl, Filter, NameFilter};
use machine::metadata::command::Command;
use machine::metadata::security::Request;

use crate::Api;
use crate::error::{Body, Failure, Params};
use crate::gate::AuditDetails;
use crate::user::grants;

type Changed = (Extension<AuditDetails>, Result<StatusCode, Failure>);

pub(super) async fn list(
    State(api): State<Api>,
    Params(asked): Params<AclFilter>,
) -> Result<Json<Vec<AclBinding>>, Failure> {
    check_enabled(&api)?;
    let host = asked
        .host
        .map(|host| host.parse().map_or(host, java_address));
    let filter = Filter {
        resource: asked.resource.map(grants::stored_resource),
        name: asked.name.as_deref(),
        pattern: match asked.pattern {
            None => NameFilter::Any,
            Some(AclPattern::Literal) => NameFilter::Literal,
            Some(AclPattern::Prefixed) => NameFilter::Prefixed,
            Some(AclPattern::Match) => NameFilter::Match,
        },
        principal: asked.principal.as_deref(),
        host: host.as_deref(),
        operation: asked.operation.map(grants::stored_operation),
        is_deny: asked.is_deny,
    };
    let image = api.image();
    let matching = image.security.acls.iter().filter(|acl| filter.matches(acl));
    let shown = matching.map(|acl| AclBinding {
        principal: acl.principal.to_string(),
        acl: grants::shown_acl(acl),
    });
    Ok(Json(shown.collect()))
}

pub(super) async fn add(
    State(api): State<Api>,
    Body(given): Body<Vec<AclBinding>>,
) -> Result<Changed, Failure> {
    let acls: Result<_, _> = given
        .iter()
        .map(|one| grants::checked_acl(&one.principal, &one.acl))
        .collect();
    change(&api, "CreateAcls", acls?, Request::CreateAcls).await
}

/// Checks no host, because a Kafka client can store one that [`add`] refuses.
pub(super) async fn delete(
    State(api): State<Api>,
    Body(given): Body<Vec<AclBinding>>,
) -> Result<Changed, Failure> {
    let acls = given
        .iter()
        .map(|one| grants::stored_acl(&one.principal, &one.acl))
        .collect();
    change(&api, "DeleteAcls", acls, Request::DeleteAcls).await
}

async fn change(
    api: &Api,
    operation: &'static str,
    acls: Vec<Acl>,
    request: fn(Vec<Acl>) -> Request,
) -> Result<Changed, Failure> {
    check_enabled(api)?;
    if acls.len() > ACL_CHANGES_MAX {
        let message = format!("one request changes at most {ACL_CHANGES_MAX} ACLs; send fewer");
        return Err(Failure::new(ErrorCode::Invalid, message));
    }
    acls.iter()
        .try_for_each(Acl::check)
        .map_err(|why| Failure::invalid("acls", why))?;
    let details = AuditDetails {
        operation,
        resources: acls.iter().map(Acl::audit_text).collect(),
    };
    let submitted = api.submit(Command::Security(request(acls))).await;
    Ok((
        Extension(details),
        submitted.map(|_| StatusCode::NO_CONTENT),
    ))
}

fn check_enabled(api: &Api) -> Result<(), Failure> {
    if api.parts.security.has_authorizer() {
        return Ok(());
    }
    Err(Failure::new(
        ErrorCode::Conflict,
        "the brokers enforce no ACLs; set authorizer.class.name in their configuration",
    ))
}
