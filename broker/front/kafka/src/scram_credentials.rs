//! `DescribeUserScramCredentials` and `AlterUserScramCredentials` (KIP-554).

use std::collections::BTreeMap;

use broker_auth::scram::{self, ITERATIONS_MAX, ITERATIONS_MIN};
use kafka_wire::messages::alter_user_scram_credentials::{
    self as alter, AlterUserScramCredentialsResult,
};
use kafka_wire::messages::describe_user_scram_credentials::{
    self as describe, CredentialInfo, DescribeUserScramCredentialsResult,
};
use kafka_wire::{ErrorCode, Str, Versions};
use machine::metadata::credential::{Mechanism, Scram};
use machine::metadata::image::Image;
use machine::metadata::security::Request;

use super::dispatch::{Answer, Call, Serve};
use super::topics::Failure;

/// Bytes of a user's name, and of a salt.
const TEXT_BYTES_MAX: usize = 1_024;

type Change = (Mechanism, Option<Scram>);

fn number(mechanism: Mechanism) -> i8 {
    match mechanism {
        Mechanism::Sha256 => 1,
        Mechanism::Sha512 => 2,
    }
}

impl Serve for describe::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<Self::Response> {
        let image = call.front.metadata.image();
        let mut named: BTreeMap<Str, usize> = BTreeMap::new();
        for user in self.users.into_iter().flatten() {
            *named.entry(user.name).or_default() += 1;
        }
        if named.is_empty() {
            named.extend(
                image
                    .security
                    .credentials
                    .keys()
                    .map(|user| (Str::from(&**user), 1)),
            );
        }
        let results = named.into_iter().map(|(user, times)| {
            let found = credentials(&image, &user, times);
            let (error_code, error_message) = Failure::told(found.as_ref().err());
            DescribeUserScramCredentialsResult {
                user,
                error_code,
                error_message,
                credential_infos: found.unwrap_or_default(),
            }
        });
        describe::Response {
            error_message: None,
            results: results.collect(),
            ..Default::default()
        }
        .into()
    }
}

fn credentials(image: &Image, user: &str, times: usize) -> Result<Vec<CredentialInfo>, Failure> {
    if times > 1 {
        let text = format!(
            "Cannot describe SCRAM credentials for the same user twice in a single request: {user}"
        );
        return Err(Failure::new(ErrorCode::DuplicateResource, text));
    }
    let Some(known) = image.security.credentials.get(user) else {
        let text = format!("Attempt to describe a user credential that does not exist: {user}");
        return Err(Failure::new(ErrorCode::ResourceNotFound, text));
    };
    let infos = known.scram.iter().map(|(mechanism, keys)| CredentialInfo {
        mechanism: number(*mechanism),
        iterations: i32::try_from(keys.iterations).unwrap_or(i32::MAX),
    });
    Ok(infos.collect())
}

impl Serve for alter::Request {
    const OFFERED: Versions = Versions::new(0, 0);

    async fn serve(self, call: Call) -> Answer<Self::Response> {
        let deletions = self.deletions.iter().map(|given| {
            (
                &given.name,
                mechanism(&given.name, given.mechanism).map(|known| (known, None)),
            )
        });
        let upsertions = self
            .upsertions
            .iter()
            .map(|given| (&given.name, upsertion(given)));
        let mut by_user: BTreeMap<Str, Result<Change, Failure>> = BTreeMap::new();
        for (user, change) in deletions.chain(upsertions) {
            let twice = || {
                Failure::new(
                    ErrorCode::DuplicateResource,
                    "A user credential cannot be altered twice in the same request",
                )
            };
            by_user
                .entry(user.clone())
                .and_modify(|first| *first = Err(twice()))
                .or_insert(change);
        }
        let mut results = Vec::with_capacity(by_user.len());
        for (user, change) in by_user {
            let altered = match change {
                Ok(change) => apply(&call, &user, change).await,
                Err(failure) => Err(failure),
            };
            let (error_code, error_message) = Failure::told(altered.as_ref().err());
            results.push(AlterUserScramCredentialsResult {
                user,
                error_code,
                error_message,
            });
        }
        alter::Response {
            results,
            ..Default::default()
        }
        .into()
    }
}

async fn apply(call: &Call, user: &str, change: Change) -> Result<(), Failure> {
    let operation = if change.1.is_some() {
        "SetScramCredential"
    } else {
        "DeleteScramCredential"
    };
    check_not_taken_over(call, user).await?;
    let audited = call
        .client
        .session
        .permissions
        .begin_change(operation, &format!("User:{user}"));
    let request = Request::AlterScram {
        user: user.to_owned(),
        changes: vec![change],
    };
    let applied = call
        .change_access(request)
        .await
        .map_err(|failure| match failure.code {
            ErrorCode::ResourceNotFound => Failure::new(
                failure.code,
                "Attempt to delete a user credential that does not exist",
            ),
            _ => failure,
        });
    audited.finish(Failure::outcome(&applied));
    applied
}

/// Without an authorizer every Kafka client may set SCRAM credentials, as in Kafka. That must not hand it a user who has
/// rights on AMQP or the HTTP APIs.
async fn check_not_taken_over(call: &Call, user: &str) -> Result<(), Failure> {
    let (security, session) = (&call.front.security, &call.client.session);
    if security.has_authorizer() || session.login.has_tag("administrator") {
        return Ok(());
    }
    let of_file = security.logins().users().await.entries();
    call.front.metadata.catch_up().await?;
    let account = call.front.metadata.image().account(user);
    let has_rights = account.is_some_and(|known| {
        !(known.user.tags.is_empty()
            && known.granted.is_empty()
            && known.user.password_hash.is_empty())
    });
    if !has_rights && of_file.iter().all(|(name, _)| name != user) {
        return Ok(());
    }
    session
        .permissions
        .report_denial("AlterUserScramCredentials", &format!("User:{user}"));
    Err(Failure::new(
        ErrorCode::ClusterAuthorizationFailed,
        "This user is also one of AMQP. Without an authorizer, log in as a user with the tag administrator to change it.",
    ))
}

fn mechanism(user: &str, given: i8) -> Result<Mechanism, Failure> {
    if user.is_empty() || user.len() > TEXT_BYTES_MAX {
        return Err(unacceptable(
            "Username must not be empty, and has at most 1024 bytes",
        ));
    }
    let known = Mechanism::ALL
        .into_iter()
        .find(|mechanism| number(*mechanism) == given);
    known.ok_or_else(|| {
        Failure::new(
            ErrorCode::UnsupportedSaslMechanism,
            "Unknown SCRAM mechanism",
        )
    })
}

fn upsertion(given: &alter::ScramCredentialUpsertion) -> Result<Change, Failure> {
    let mechanism = mechanism(&given.name, given.mechanism)?;
    match u32::try_from(given.iterations).unwrap_or_default() {
        ..ITERATIONS_MIN => Err(unacceptable("Too few iterations")),
        iterations if iterations > ITERATIONS_MAX => Err(unacceptable("Too many iterations")),
        _ if given.salt.len() > TEXT_BYTES_MAX => {
            Err(unacceptable("The salt has more than 1024 bytes"))
        }
        iterations => Ok((
            mechanism,
            Some(scram::from_salted(
                mechanism,
                &given.salted_password,
                &given.salt,
                iterations,
            )),
        )),
    }
}

fn unacceptable(text: &str) -> Failure {
    Failure::new(ErrorCode::UnacceptableCredential, text)
}
