//! The glob patterns of `changes` and `restore --deleted`, compared with those of `hdfs dfs`.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use itertools::{Itertools, iproduct};
use journalnode_backup::input::glob::{Relation, parse, relation};
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use system_tests::hadoop::{HdfsClient, Release, Site, Version};
use system_tests::process::WorkDir;

const PATTERNS: usize = 4000;

const NAMES: &str = r"a b c d 1 é - ] [ ! ^ , { } * ? \ & | ~ ( + ab a. .a a] a- a, aa";
const CHILDREN: [&str; 3] = ["a", "b", "]"];
const CHARACTERS: &str =
    r"a a a b b c 1 é - - - ] [ ! ^ , . & && ~ | + * * ? { } / .. \d \* \\ \] \[ \,";

#[test]
fn patterns_match_as_in_hadoop() {
    WorkDir::run("globs", |root| compare(root, Release::UNDER_TEST));
}

/// Hadoop 2 uses Java's regular expressions, and Hadoop 3 uses RE2.
#[test]
fn patterns_match_as_in_hadoop_2_7() {
    let release = Release { hadoop: Version(2, 7, 7), zookeeper: Version(3, 4, 13) };
    WorkDir::run("globs-2.7", |root| compare(root, release));
}

fn random_pattern(rng: &mut ChaCha8Rng, depth: u32) -> String {
    let characters = CHARACTERS.split(' ').collect_vec();
    let part = |rng: &mut ChaCha8Rng| match rng.random_range(0..if depth > 0 { 6 } else { 3 }) {
        3 => format!("{{{},{}}}", random_pattern(rng, depth - 1), random_pattern(rng, depth - 1)),
        4 | 5 => {
            let start = ["[", "[", "[!", "[^", "[]"].choose(rng).unwrap();
            format!("{start}{}{}]", random_pattern(rng, 0), random_pattern(rng, 0))
        }
        _ => (*characters.choose(rng).unwrap()).to_owned(),
    };
    (0..*[0, 1, 1, 1, 2, 2, 3].choose(rng).unwrap()).map(|_| part(rng)).collect()
}

fn compare(root: &Path, release: Release) -> Result<()> {
    let tree = root.join("tree");
    let children = iproduct!(NAMES.split(' '), CHILDREN).map(|(a, b)| format!("/t/{a}/{b}/"));
    let paths = NAMES.split(' ').map(|name| format!("/t/{name}/")).chain(children).collect_vec();
    paths.iter().try_for_each(|path| fs::create_dir_all(tree.join(&path[1..])))?;

    let rng = &mut ChaCha8Rng::seed_from_u64(1);
    let patterns = std::iter::repeat_with(|| format!("/t/{}", random_pattern(rng, 2))).unique();
    let accepted = patterns.take(PATTERNS).filter_map(|text| Some((parse(&text).ok()?, text)));
    let accepted = accepted.collect_vec();
    let file = root.join("patterns");
    fs::write(&file, accepted.iter().map(|(_, text)| text).join("\n"))?;
    let client = HdfsClient::open(root, Site::new().with_release(release))?;
    let output = client.call(&["globs", &tree.to_string_lossy(), &file.to_string_lossy()])?;

    let (mut with_matches, mut wrong) = (0, Vec::new());
    for ((globs, text), line) in accepted.iter().zip_eq(output.lines()) {
        let Some(matches) = line.strip_prefix("matches") else { continue };
        with_matches += usize::from(!matches.is_empty());
        let differs = |path: &&String| {
            let expected = matches.split_whitespace().any(|found| path.starts_with(found));
            let relations = globs.iter().map(|glob| relation(glob, path));
            let is_match = relations.max() == Some(Relation::Inside);
            // A name with special characters also stands for itself.
            let may_be_literal = path.contains(['*', '?', '[', '\\', '{']);
            is_match != expected && (expected || !may_be_literal)
        };
        wrong.extend(paths.iter().find(differs).map(|path| format!("{text} differs for {path}")));
    }
    wrong.sort_by_key(String::len);
    let examples = wrong.iter().take(30).join("\n");
    ensure!(wrong.is_empty(), "{} patterns differ, such as:\n{examples}", wrong.len());
    ensure!(with_matches > PATTERNS / 10, "only {with_matches} patterns match anything");
    Ok(())
}
