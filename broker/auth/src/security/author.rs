//! The user in whose name the broker acts long after a request, as a shovel's local end does.

use machine::metadata::image::Image;
use machine::metadata::security::{Author, AuthorAccount as Account};

use super::Security;
use crate::grants::Grants;
use crate::login::ADMINISTRATOR;
use crate::{Login, Origin, Proof};

impl Security {
    pub fn author(&self, origin: &Origin, login: &Login) -> Author {
        if let Some(author) = &login.author {
            return Author::clone(author);
        }
        let account = if login.is_stored() {
            self.image().security.stored_account(&login.name)
        } else if login.is_trusted() {
            Account::UsersFile
        } else {
            Account::Named
        };
        Author {
            name: login.name.clone(),
            account,
            is_importer: false,
            checks_acls: origin.listener.checks_acls,
            earlier_deletions: login.earlier_deletions.unwrap_or_default(),
        }
    }

    /// The author of an import. It has an administrator's rights only if they outlast the request.
    pub fn importer(&self, origin: &Origin, login: &Login) -> Author {
        let mut author = self.author(origin, login);
        if stays_administrator(&self.image(), login) {
            (author.is_importer, author.checks_acls) = (true, false);
        }
        author
    }

    /// The author with its present rights. An administrator may publish with any `user_id`.
    ///
    /// # Errors
    /// The user is gone, or an importer is no administrator any more. The text says so.
    pub async fn log_in_as(&self, author: &Author) -> Result<Login, String> {
        self.log_in_with_grants(author, Grants::default()).await
    }

    /// As [`Self::log_in_as`], with the grants that the author's token had.
    pub(super) async fn log_in_with_grants(
        &self,
        author: &Author,
        grants: Grants,
    ) -> Result<Login, String> {
        let file = match author.account {
            Account::UsersFile => self.logins().users().await.entries(),
            _ => Vec::new(),
        };
        let (name, image) = (&*author.name, self.image());
        let present = Login::of(&image, name, Proof::Password);
        let is_in_file = || file.iter().any(|(user, _)| user == name);
        let login = match author.account {
            _ if image.security.has_successor(author) => return Err(deleted(author)),
            Account::Stored { .. } | Account::UsersFile if present.is_stored() => present,
            Account::UsersFile if !image.users.contains_key(name) && is_in_file() => {
                Login::of_file(&image, name).ok_or_else(|| deleted(author))?
            }
            Account::Named => present,
            Account::Broker => Login::trusted(name),
            _ => return Err(deleted(author)),
        };
        let login = login.with_grants(grants);
        let login = match author.is_importer {
            true if !login.has_tag(ADMINISTRATOR) => {
                return Err(format!("its author '{name}' is no administrator any more"));
            }
            true => login.into_trusted(),
            false => login,
        };
        Ok(login.acting_for(Some(author.clone().into())))
    }
}

pub(super) fn deleted(author: &Author) -> String {
    format!("its author '{}' is deleted", author.name)
}

/// The tags of a token end with the token, so they do not count.
fn stays_administrator(image: &Image, login: &Login) -> bool {
    login.is_trusted() || Login::of(image, &login.name, Proof::Password).has_tag(ADMINISTRATOR)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use machine::metadata::user::User;

    use super::*;

    fn image_with_ann(tag: &str) -> Image {
        let user = User {
            name: "ann".into(),
            password_hash: "".into(),
            hashing_algorithm: crate::users::SHA256.into(),
            tags: vec![tag.into()],
            limits: Default::default(),
        };
        let mut image = Image::default();
        image.users.insert("ann".into(), Arc::new(user));
        image
    }

    #[test]
    fn the_tag_of_a_token_makes_no_importer() {
        let mut token = Login::unstored("ann", Proof::Token);
        token.tags.push(ADMINISTRATOR.into());
        assert!(!stays_administrator(&Image::default(), &token));
        assert!(!stays_administrator(&image_with_ann("monitoring"), &token));
        assert!(stays_administrator(&image_with_ann(ADMINISTRATOR), &token));
        assert!(stays_administrator(
            &Image::default(),
            &Login::trusted("ann")
        ));
    }

    #[test]
    fn the_login_of_an_importer_ends_with_its_tag() {
        let (before, after) = (image_with_ann(ADMINISTRATOR), image_with_ann("monitoring"));
        let own = Login::of(&before, "ann", Proof::Password);
        assert!(!own.is_revoked(&after));
        let importer = own.into_trusted();
        assert!(!importer.is_revoked(&before));
        assert!(importer.is_revoked(&after));
    }
}
