//! The committed code is what the definition generates.

use std::path::{Path, PathBuf};

use prost::Message;
use prost_types::{EnumDescriptorProto, FieldDescriptorProto};

const UPDATE: &str = "UPDATE_PROTO";

#[test]
fn the_committed_code_is_what_the_definition_generates() {
    let fresh = tempfile::tempdir().expect("a temporary directory");
    generate(fresh.path());
    let committed = crate_dir().join("src/generated");
    for name in ["tidegate.peer.v1.rs", "descriptor.bin"] {
        let new = std::fs::read(fresh.path().join(name)).expect("generated");
        let path = committed.join(name);
        if std::env::var_os(UPDATE).is_some() {
            std::fs::create_dir_all(&committed).expect("the directory");
            std::fs::write(&path, &new).expect("written");
        }
        let old = std::fs::read(&path).unwrap_or_default();
        assert!(
            new == old,
            "{} is out of date: run this test with {UPDATE}=1 and commit the result",
            path.display()
        );
    }
}

#[test]
fn the_descriptor_names_the_service_for_reflection() {
    let set = prost_types::FileDescriptorSet::decode(tidegate_proto::FILE_DESCRIPTOR_SET)
        .expect("a descriptor set");
    let services: Vec<_> = set
        .file
        .iter()
        .flat_map(|file| file.service.iter().map(|s| (file.package(), s.name())))
        .collect();
    let package = "tidegate.peer.v1";
    let expected = [
        "Replication",
        "Control",
        "Dashboard",
        "Databases",
        "Repairs",
        "Tunnel",
    ]
    .map(|name| (package, name));
    assert_eq!(services, expected);
}

/// A peer of an earlier release reads a number as what it meant there.
#[test]
fn released_fields_values_and_calls_keep_their_meaning() {
    let file = |bytes: &[u8]| {
        let mut set = prost_types::FileDescriptorSet::decode(bytes).expect("a descriptor set");
        set.file.remove(0)
    };
    let released = file(include_bytes!("released-descriptor.bin"));
    let current = file(tidegate_proto::FILE_DESCRIPTOR_SET);
    assert!(!released.message_type.is_empty());
    for old in &released.message_type {
        let mut all = current.message_type.iter();
        // On the wire, the fields of an extension were always those of the message that it extends.
        let name = old.name().trim_end_matches("Extension");
        let new = all
            .find(|it| it.name() == name)
            .unwrap_or_else(|| panic!("{} is gone", old.name()));
        for field in &old.field {
            let same = new.field.iter().find(|it| it.number == field.number);
            let form = |it: &FieldDescriptorProto| (it.r#type, it.type_name.clone(), it.label);
            assert_eq!(same.map(form), Some(form(field)), "{}", field.name());
        }
        assert_values_stay(&old.enum_type, &new.enum_type);
    }
    assert_values_stay(&released.enum_type, &current.enum_type);
    for old in &released.service {
        let mut all = current.service.iter();
        let new = all
            .find(|it| it.name == old.name)
            .unwrap_or_else(|| panic!("{} is gone", old.name()));
        for call in &old.method {
            assert!(new.method.contains(call), "{}", call.name());
        }
    }
}

fn assert_values_stay(released: &[EnumDescriptorProto], current: &[EnumDescriptorProto]) {
    for old in released {
        let new = current.iter().find(|it| it.name == old.name);
        for value in &old.value {
            let stays = new.is_some_and(|it| it.value.contains(value));
            assert!(stays, "{}", value.name());
        }
    }
}

fn generate(out: &Path) {
    let root = crate_dir().join("proto");
    let mut set = protox::compile(["tidegate/peer/v1/peer.proto"], [&root]).expect("it compiles");
    let mut builder = tonic_prost_build::configure()
        .out_dir(out)
        .bytes(".tidegate.peer.v1.BatchPart.data")
        .bytes(".tidegate.peer.v1.TunnelFrame.data")
        .bytes(".tidegate.peer.v1.SnapshotData.data");
    builder = builder.enum_attribute("SessionCause", "#[non_exhaustive]");
    builder = builder.emit_rerun_if_changed(false);
    builder.compile_fds(set.clone()).expect("code");
    for file in &mut set.file {
        file.source_code_info = None;
    }
    std::fs::write(out.join("descriptor.bin"), set.encode_to_vec()).expect("written");
}

/// Clones share their build directory, so the clone that compiled this test may be gone.
fn crate_dir() -> PathBuf {
    PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo or nextest runs this test"))
}
