//! Who a store takes us for.
//!
//! A file is read again for each request, so that new keys need no restart. Without one the variables count that AWS's
//! own tools know. The role of the machine is asked for only if that was said: on a machine without one the question
//! goes to an address where another program may answer.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredential};
use object_store::{CredentialProvider, Error};

/// Instead of a file: the role of the machine, as its metadata service tells it.
pub const INSTANCE: &str = "instance";
/// Where that service answers, if not at the address that it has on every machine.
const METADATA: &str = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
/// A longer file holds something else.
const FILE_BYTES_MAX: u64 = 64 << 10;

/// Ways in which variables say it; each needs all of its own.
const VARIABLES: [&[&str]; 4] = [
    &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
    &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
    &[
        "AWS_CONTAINER_CREDENTIALS_FULL_URI",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    ],
];
/// What may be said beside them.
const BESIDE: [&str; 3] = [
    "AWS_SESSION_TOKEN",
    "AWS_ROLE_SESSION_NAME",
    "AWS_ENDPOINT_URL_STS",
];

/// Keys in a file.
#[derive(Debug)]
struct Keys(PathBuf);

/// Lets a store know us by what is in the file, or in variables.
pub fn add(
    builder: AmazonS3Builder,
    file: Option<&Path>,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<AmazonS3Builder, String> {
    match file {
        Some(word) if word == Path::new(INSTANCE) => {
            let elsewhere = variable(METADATA).filter(|url| !url.is_empty());
            return Ok(match elsewhere {
                Some(url) => builder.with_metadata_endpoint(url.trim_end_matches('/')),
                None => builder,
            });
        }
        Some(file) => {
            read(file)?;
            return Ok(builder.with_credentials(Arc::new(Keys(file.to_owned()))));
        }
        None => {}
    }
    let is_set = |name: &&str| variable(name).is_some_and(|value| !value.is_empty());
    let way = VARIABLES.iter().find(|way| way.iter().all(&is_set));
    let way = way.ok_or_else(|| {
        format!(
            "no credentials: set credentials_file, or the variables {}; credentials_file = `{INSTANCE}` uses the \
             IAM role of this machine",
            VARIABLES[0].join(" and ")
        )
    })?;
    let names = way.iter().chain(&BESIDE).filter(|name| is_set(name));
    names.into_iter().try_fold(builder, |builder, name| {
        let key: AmazonS3ConfigKey = name
            .to_ascii_lowercase()
            .parse()
            .map_err(|_| format!("{name} is not known"))?;
        Ok(builder.with_config(key, variable(name).unwrap_or_default()))
    })
}

impl CredentialProvider for Keys {
    type Credential = AwsCredential;

    fn get_credential<'a, 'b>(
        &'a self,
    ) -> Pin<Box<dyn Future<Output = object_store::Result<Arc<AwsCredential>>> + Send + 'b>>
    where
        'a: 'b,
        Self: 'b,
    {
        let keys = read(&self.0).map(Arc::new).map_err(|why| Error::Generic {
            store: "S3",
            source: why.into(),
        });
        Box::pin(std::future::ready(keys))
    }
}

/// Reads a file as AWS's tools write it: the part `[default]`, or what stands before any part.
fn read(file: &Path) -> Result<AwsCredential, String> {
    let wrong = |why: &dyn std::fmt::Display| format!("{}: {why}", file.display());
    let text = File::open(file)
        .and_then(|open| tidegate_access::text::read(open.take(FILE_BYTES_MAX)))
        .map_err(|error| wrong(&error))?;
    parse(&text).map_err(|why| wrong(&why))
}

fn parse(text: &str) -> Result<AwsCredential, String> {
    let (mut is_ours, mut keys) = (true, [None, None, None]);
    let names = [
        "aws_access_key_id",
        "aws_secret_access_key",
        "aws_session_token",
    ];
    for line in text.lines().map(str::trim) {
        if line.starts_with('[') {
            is_ours = line == "[default]";
        } else if let Some((name, value)) = line.split_once('=').filter(|_| is_ours) {
            let index = names.iter().position(|known| *known == name.trim());
            if let Some(index) = index {
                keys[index] = Some(value.trim().to_owned());
            }
        }
    }
    match keys {
        [Some(key_id), Some(secret_key), token] => Ok(AwsCredential {
            key_id,
            secret_key,
            token,
        }),
        _ => Err(format!(
            "has no lines `{} = …` and `{} = …` under [default]",
            names[0], names[1]
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_those_of_the_default_part() {
        let text = "# ours\n[other]\naws_access_key_id = no\n[default]\naws_access_key_id = id\n\
                    aws_secret_access_key=a/b+c=\nregion = x\n[last]\naws_session_token = no\n";
        let keys = parse(text).expect("complete");
        let found = (&*keys.key_id, &*keys.secret_key, keys.token);
        assert_eq!(found, ("id", "a/b+c=", None));
        assert!(parse("aws_access_key_id = only").is_err());
    }

    #[test]
    fn the_role_of_the_machine_is_asked_for_where_the_variable_says() {
        let role = Some(Path::new(INSTANCE));
        let at = |url: Option<&str>| {
            let builder = add(AmazonS3Builder::new(), role, &|name| {
                url.filter(|_| name == METADATA).map(str::to_owned)
            });
            let key = AmazonS3ConfigKey::MetadataEndpoint;
            builder.expect("a role").get_config_value(&key)
        };
        let own = Some("http://127.0.0.1:1".to_owned());
        assert_eq!(at(Some("http://127.0.0.1:1/")), own);
        assert_eq!((at(None), at(Some(""))), (None, None));
    }

    #[test]
    fn without_any_word_nobody_is_asked_who_we_are() {
        let refused = add(AmazonS3Builder::new(), None, &|_| None);
        assert!(refused.is_err_and(|why| why.contains("no credentials")));
        let known = |name: &str| name.starts_with("AWS_WEB_").then(|| "x".to_owned());
        assert!(
            add(AmazonS3Builder::new(), None, &known).is_err(),
            "half of it"
        );
        let known = |name: &str| VARIABLES[0].contains(&name).then(|| "x".to_owned());
        assert!(add(AmazonS3Builder::new(), None, &known).is_ok());
    }
}
