//! Keeps two installations that share a directory of the bucket from deleting each other's objects.
//! Each leaves an object in `DIRECTORY/users`, and deletes only while its own is the only one.

use super::{Bucket, BucketError};

impl Bucket {
    /// Records that `user` needs the objects in a directory.
    ///
    /// # Errors
    /// [`BucketError`] if the request fails.
    pub fn register_directory_user(&self, directory: &str, user: &str) -> Result<(), BucketError> {
        self.put_all(vec![(format!("{directory}/users/{user}"), vec![b'\n'])])
    }

    /// Checks that only `user` needs the objects in a directory.
    ///
    /// # Errors
    /// [`BucketError`] if the request fails or there is another user, which it calls `what`.
    pub fn check_sole_directory_user(
        &self,
        directory: &str,
        user: &str,
        what: &str,
    ) -> Result<(), BucketError> {
        let users = self.object_names_in(&format!("{directory}/users"))?;
        match users.iter().find(|other| *other != user) {
            None => Ok(()),
            Some(other) => Err(BucketError(format!(
                "nothing is deleted, because {what} uses the same objects; if it is gone for good, \
                 delete {}",
                self.url(&format!("{directory}/users/{other}"))
            ))),
        }
    }
}
