//! Translates the XML of `hdfs oev` into the JSON that `journalnode changes` must print.

use anyhow::{Context, Result, bail};
use hadoop_process::tools::time::utc_with_ms;
use roxmltree::{Document, Node};
use serde_json::{Map, Value, json};

/// The elements that are numbers, with their keys.
const NUMBERS: &str = "TXID=txid INODEID=inode_id REPLICATION=replication ATIME=access_time_ms \
    DEFAULTREPLICATION=replication BLOCKSIZE=block_size ERASURE_CODING_POLICY_ID=ec_policy_id \
    RPC_CALLID=rpc_call_id GENSTAMPV2=generation_stamp BLOCK_ID=block_id NSQUOTA=name_quota \
    DSQUOTA=space_quota NEWLENGTH=size EXPIRY_TIME=expiry_time_ms EXPIRY_DATE=expiry_time_ms \
    EXPIRATION=expiry_time_ms ID=directive_id LIMIT=limit MAXRELATIVEEXPIRY=max_ttl_ms \
    DATAUNITS=data_units PARITYUNITS=parity_units CELLSIZE=cell_size POLICYID=storage_policy_id";

const TEXTS: &str = "OPCODE=operation PATH=path SRC=path TRG=path SNAPSHOTROOT=path \
    DST=destination VALUE=link_target CLIENT_NAME=client_name CLIENTNAME=client_name \
    LEASEHOLDER=client_name NEWHOLDER=new_client_name CLIENT_MACHINE=client_host \
    CLIENTMACHINE=client_host RPC_CLIENTID=rpc_client_id USERNAME=owner OWNER=owner \
    OWNERNAME=owner GROUPNAME=group SNAPSHOTNAME=snapshot SNAPSHOTOLDNAME=snapshot \
    SNAPSHOTNEWNAME=new_snapshot POOL=pool POOLNAME=pool CODEC=codec POLICYNAME=ec_policy";

/// The secrets, and a length that is always 0.
const OMITTED: &str =
    "KIND SEQUENCE_NUMBER RENEWER REALUSER ISSUE_DATE MAX_DATE MASTER_KEY_ID KEY_ID KEY LENGTH";

/// Returns one object for each record. Fails if a record has an element that is not understood.
pub(super) fn records(xml: &str) -> Result<Vec<Value>> {
    let document = Document::parse(xml)?;
    let records = document.descendants().filter(|node| node.has_tag_name("RECORD"));
    let translate = |record: Node<'_, '_>| {
        let mut object = Map::new();
        let operation = text_of(record, "OPCODE");
        add(record, &operation, &mut object)?;
        Ok(without_placeholders(object, &operation).into())
    };
    records.map(translate).collect()
}

fn text(node: Node<'_, '_>) -> String {
    // The viewer escapes what XML 1.0 may not allow, and takes the halves of this character for that.
    node.text().unwrap_or_default().replace("\\d842;\\dfb7;", "𠮷")
}

fn text_of(parent: Node<'_, '_>, name: &str) -> String {
    parent.children().find(|child| child.has_tag_name(name)).map(text).unwrap_or_default()
}

fn push(object: &mut Map<String, Value>, key: &str, item: Value) {
    let list = object.entry(key).or_insert(json!([]));
    list.as_array_mut().into_iter().for_each(|list| list.push(item.clone()));
}

fn add(node: Node<'_, '_>, operation: &str, object: &mut Map<String, Value>) -> Result<()> {
    let (tag, text) = (node.tag_name().name(), text(node));
    let number = || text.parse::<i64>().with_context(|| format!("{operation} {tag}"));
    let key_in = |table: &'static str| {
        table.split_whitespace().find_map(|pair| pair.strip_prefix(tag)?.strip_prefix('='))
    };
    let (key, value) = match tag {
        "RECORD"
        | "DATA"
        | "PERMISSION_STATUS"
        | "DELEGATION_TOKEN_IDENTIFIER"
        | "DELEGATION_KEY"
        | "SOURCES"
        | "EXTRAOPTIONS" => {
            let mut children = node.children().filter(Node::is_element);
            return children.try_for_each(|child| add(child, operation, object));
        }
        "MTIME" if operation == "OP_TIMES" => ("modification_time_ms", json!(number()?)),
        "MTIME" | "TIMESTAMP" | "STARTTIME" | "FINALIZETIME" => {
            ("time", json!(utc_with_ms(number()?.try_into()?).replace(' ', "T")))
        }
        "MODE" => ("mode", json!(format!("{:04o}", number()?))),
        "OVERWRITE" => ("overwrite", json!(text == "true")),
        "NEWBLOCK" => ("new_block", json!(text == "true")),
        "STORAGETYPE" => ("storage_type", json!(["RAM_DISK", "SSD"][usize::try_from(number()?)?])),
        "OPTIONS" => {
            object.insert("to_trash".to_owned(), json!(text.contains("TO_TRASH")));
            ("overwrite", json!(text.contains("OVERWRITE")))
        }
        _ if OMITTED.split(' ').any(|omitted| omitted == tag) => return Ok(()),
        _ => match (key_in(NUMBERS), key_in(TEXTS)) {
            (Some(key), _) => (key, json!(number()?)),
            (_, Some(key)) => (key, json!(text)),
            _ => return add_item(node, object),
        },
    };
    object.insert(key.to_owned(), value);
    Ok(())
}

fn add_item(node: Node<'_, '_>, object: &mut Map<String, Value>) -> Result<()> {
    let child = |name| text_of(node, name);
    match node.tag_name().name() {
        "BLOCK" => {
            let [id, size, stamp] =
                ["BLOCK_ID", "NUM_BYTES", "GENSTAMP"].map(|name| child(name).parse::<i64>().ok());
            push(object, "blocks", json!({"id": id, "size": size, "generation_stamp": stamp}));
        }
        "ENTRY" => {
            let scope = if child("SCOPE") == "DEFAULT" { "default:" } else { "" };
            let kind = child("TYPE").to_lowercase();
            push(
                object,
                "acl",
                json!(format!("{scope}{kind}:{}:{}", child("NAME"), child("PERM"))),
            );
        }
        "XATTR" => {
            let namespace = child("NAMESPACE").to_lowercase();
            push(object, "xattrs", json!(format!("{namespace}.{}", child("NAME"))));
        }
        "EXTRAOPTION" => {
            push(object, "codec_options", json!(child("KEY")));
            push(object, "codec_options", json!(child("VALUE")));
        }
        tag if tag.starts_with("SOURCE") => push(object, "sources", json!(text(node))),
        tag => bail!("unknown element {tag}"),
    }
    Ok(())
}

/// Removes the values that the viewer invents for fields that the operation does not have.
fn without_placeholders(mut object: Map<String, Value>, operation: &str) -> Map<String, Value> {
    if object.get("rpc_client_id").is_some_and(|id| id == "") {
        object.retain(|key, _| !key.starts_with("rpc_"));
    }
    if operation == "OP_CLOSE" {
        let placeholders = ["inode_id", "client_name", "client_host", "overwrite", "ec_policy_id"];
        object.retain(|key, _| !placeholders.contains(&key.as_str()));
        let blocks = object.get("blocks").and_then(Value::as_array).into_iter().flatten();
        let size: i64 = blocks.filter_map(|block| block["size"].as_i64()).sum();
        object.insert("size".to_owned(), json!(size));
    }
    object
}
