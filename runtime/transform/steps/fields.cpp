// SPDX-License-Identifier: Apache-2.0
// Transforms that add, remove and move fields.
#include <fmt/format.h>

#include <algorithm>

#include "core/base/checksum.hpp"
#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "runtime/base/text.hpp"
#include "runtime/transform/fields/field_walk.hpp"
#include "runtime/transform/hiding/hiding_step.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

// An empty result leaves the target as it is.
using Produced = Result<std::optional<Value>>;
using ValueProducer = std::function<Produced(Event&, Arena&)>;

struct Assignment {
  Path target;
  ValueProducer produce;
  bool nests = false;  // copies "a.b" to a.b, so the target must not match the dotted name
};

std::int64_t current_time_us(const Event& event) {
  return (event.is_repeatable ? event.read_at : system_clock().wall()).value();
}

// RFC 9562.
std::string new_uuid(std::uint64_t version, const Event& event, Arena& arena) {
  U128 bits = event.is_repeatable ? xxh3_128(as_bytes(to_text(event.value, arena).value_or(""))) : system_random().next_u128();
  if (version == 7) bits.high = static_cast<std::uint64_t>(current_time_us(event) / 1000) << 16 | (bits.high & 0xFFFF);
  bits.high = (bits.high & ~std::uint64_t{0xF000}) | version << 12;
  bits.low = bits.low >> 2 | std::uint64_t{1} << 63;
  std::string text = to_hex(bits);
  for (const std::size_t at : {8, 13, 18, 23}) text.insert(at, 1, '-');
  return text;
}

ValueProducer computed_value(std::string_view name, Options& options) {
  const std::vector<std::string> known{"now", "now_unix", "now_unix_ms", "now_unix_us", "now_unix_ns", "uuid_v4", "uuid_v7", "record_id"};
  if (std::ranges::count(known, name) == 0) {
    options.reject("computed", fmt::format("unknown computed value \"{}\"; {}", name, suggest(name, known)));
    return {};
  }
  if (name == "record_id") return [](Event& event, Arena& arena) { return Value::string(arena.copy(to_hex(event.source->id))); };
  if (name.starts_with("uuid")) {
    return [version = name == "uuid_v4" ? 4U : 7U](Event& event, Arena& arena) {
      return Value::string(arena.copy(new_uuid(version, event, arena)));
    };
  }
  const std::int64_t unit_us = name == "now" && options.text("now_precision") == "ms" ? 1000 : 1;
  return [format = TimeFormat(name == "now" ? "rfc3339" : name.substr(4)), unit_us](Event& event, Arena& arena) {
    const std::int64_t now = current_time_us(event) / unit_us * unit_us;
    return format.write({now / 1'000'000, now % 1'000'000 * 1000}, arena);
  };
}

std::vector<Assignment> read_assignments(Options& options) {
  std::vector<Assignment> all;
  for (const auto& [target, value] : read_path_table(options, "fields")) {
    all.push_back({target, [constant = value](Event&, Arena& arena) { return constant.clone(arena); }});
  }
  for (const auto& [target, value] : read_path_table(options, "computed")) all.push_back({target, computed_value(value.text(), options)});
  for (const auto& [target, value] : read_path_table(options, "copy")) {
    const Path source(value.text(), options, "copy");
    const auto copy = [source, in_payload = target.in_payload()](Event& event, Arena& arena) -> Produced {
      SLUICE_TRY(const Value* const found, source.lookup(event, arena));
      if (found == nullptr) return std::nullopt;
      if (!in_payload && is_unchanged(*found)) return fail(Errc::kDecode, std::string(kUnchangedHint));
      return found->clone(arena);
    };
    all.push_back({target, copy, dotted_name(source.segments()) == dotted_name(target.segments())});
  }
  for (const auto& [target, value] : read_path_table(options, "templates")) {
    if (!value.is(Kind::kString)) options.reject("templates", "a template must be a string");
    all.push_back({target,
                   [form = TextTemplate(value.text(), options, "templates"), in_payload = target.in_payload()](Event& event,
                                                                                                               Arena& arena) -> Produced {
                     if (in_payload && form.reads_only_unchanged(event, arena)) return unchanged_placeholder();
                     SLUICE_TRY(const auto text, form.render(event, arena));
                     return string_or_bytes(text);
                   }});
  }
  if (all.empty()) options.reject("fields", "set at least one field in \"fields\", \"computed\", \"copy\" or \"templates\"");
  return all;
}

StepPtr assigning_step(Options& options) {
  const std::string_view mode = options.text("mode");
  return editing_step([all = read_assignments(options), if_missing = mode == "if_missing", if_exists = mode == "if_exists",
                       replaces_null = options.flag("replace_null")](Event& event, Arena& arena) -> Result<void> {
    for (const auto& [target, produce, nests] : all) {
      SLUICE_CHECK(target.check_payload(event, arena));
      if (target.skips(event) || (if_exists && target.find(event, arena) == nullptr)) continue;
      const Value* const present = if_missing ? target.peek(event, arena) : nullptr;
      if (present != nullptr && !(replaces_null && present->is(Kind::kNull))) continue;
      SLUICE_TRY(const auto value, produce(event, arena));
      if (value) SLUICE_CHECK(nests ? target.create(event, arena, *value) : target.set(event, arena, *value));
      SLUICE_CHECK(check_memory(arena));
    }
    return {};
  });
}

// The paths of keep_fields, merged by common prefix.
struct KeepTree {
  using Nodes = std::vector<const KeepTree*>;  // their segments are yet to be matched

  Path::Segment segment{};
  bool whole = false;
  std::vector<KeepTree> children{};

  void add(Path::Segments segments) {
    KeepTree* node = this;
    for (const Path::Segment& next : segments) {
      const auto child = std::ranges::find(node->children, next, &KeepTree::segment);
      node = child != node->children.end() ? &*child : &node->children.emplace_back(KeepTree{.segment = next});
    }
    node->whole = true;
  }

  void prune(Value& value, Arena& arena) const {
    Nodes pending;
    for (const KeepTree& child : children) pending.push_back(&child);
    if (!whole) prune_members(pending, value, arena);
  }

  // Adds the nodes that remain after the field `name`, which may have dots. Returns true if the whole field is kept.
  bool follow(std::string_view name, Nodes& pending) const {
    if (segment.type == Path::Segment::Type::kEvery || name == segment.name) {
      for (const KeepTree& child : children) pending.push_back(&child);
      return whole;
    }
    if (!name.starts_with(segment.name) || name[segment.name.size()] != '.') return false;
    if (whole) return true;
    return std::ranges::any_of(children, [&](const KeepTree& child) {
      if (child.segment.type == Path::Segment::Type::kEvery) return child.whole;
      return child.segment.type == Path::Segment::Type::kName && child.follow(name.substr(segment.name.size() + 1), pending);
    });
  }

  // Prunes the field `name`, or an array's item. A name passes through arrays. Returns false if the member is to be removed.
  static bool prune_member(const Nodes& nodes, std::optional<std::string_view> name, Value& value, Arena& arena) {
    Nodes pending;
    for (const KeepTree* node : nodes) {
      if (!name && node->segment.type != Path::Segment::Type::kEvery) {
        pending.push_back(node);
      } else if (node->follow(name.value_or(""), pending)) {
        return true;
      }
    }
    if (pending.empty() || is_unchanged(value)) return !pending.empty();
    auto document = name ? parse_embedded(value, arena).value_or(std::nullopt) : std::nullopt;
    if (!document) return prune_members(pending, value, arena);
    return prune_members(pending, *document, arena) && store_embedded(*document, value, arena);
  }

  static bool prune_members(const Nodes& nodes, Value& value, Arena& arena) {
    if (!value.is_container()) return false;
    std::size_t kept = 0;
    for (Value& item : value.items()) {
      if (prune_member(nodes, std::nullopt, item, arena)) value.items()[kept++] = item;
    }
    for (Field& field : value.fields()) {
      if (prune_member(nodes, field.name, field.value, arena)) value.fields()[kept++] = field;
    }
    value.truncate(kept);
    return true;
  }
};

struct Flattener {
  std::string_view separator;
  bool arrays;
  Arena& arena;
  Value flat = Value::object();
  std::string prefix{};

  void add(std::string_view name, const Value& value) {
    if (arena.over_limit()) return;  // the chain then fails the record
    const std::size_t length = prefix.size();
    prefix += name;
    if ((value.fields().empty() && (!arrays || value.items().empty())) || is_unchanged(value)) {
      flat.append(arena, arena.copy(prefix), value);
    } else {
      prefix += separator;
      for (const Field& field : value.fields()) add(field.name, field.value);
      for (std::size_t i = 0; i < value.items().size(); ++i) add(std::to_string(i), value.items()[i]);
    }
    prefix.resize(length);
  }
};

StepPtr make_delete_fields(Options& options) {
  auto paths = Path::list(options, Path::Matches::kWithFlattened);
  std::ranges::sort(paths, std::greater(), [](const Path& path) { return removal_rank(path.segments()); });
  return editing_step([paths](Event& event, Arena& arena) -> Result<void> {
    for (const Path& path : paths) SLUICE_CHECK(path.erase(event, arena));
    return {};
  });
}

StepPtr make_rename_fields(Options& options) {
  std::vector<std::pair<Path, Path>> moves;
  for (const auto& [from, to] : read_path_table(options, "fields")) moves.emplace_back(from, Path(to.text(), options, "fields"));
  if (moves.empty()) options.reject("fields", R"("fields" must map old names to new ones, such as { msg = "message" })");
  return editing_step([moves, overwrite = options.flag("overwrite")](Event& event, Arena& arena) -> Result<void> {
    for (const auto& [from, to] : moves) SLUICE_CHECK(from.move_to(to, event, arena, overwrite));
    return {};
  });
}

StepPtr make_keep_fields(Options& options) {
  KeepTree tree;
  const auto paths = Path::list(options, Path::Matches::kWithFlattened);
  for (const Path& path : paths) {
    if (!path.in_payload() || std::ranges::count(path.segments(), Path::Segment::Type::kIndex, &Path::Segment::type) > 0) {
      options.reject("fields", fmt::format("keep_fields takes payload fields without array indexes, not '{}'", path.text()));
    }
    tree.add(path.segments());
  }
  return editing_step([tree, paths](Event& event, Arena& arena) -> Result<void> {
    SLUICE_CHECK(paths.front().check_payload(event, arena));
    for (const Path& path : paths) path.observe(event, arena);
    tree.prune(event.value, arena);
    event.modified = true;
    return {};
  });
}

StepPtr make_flatten(Options& options) {
  const Path path(options.text("field"), options, "field", Path::Matches::kMany);
  return editing_step([path, separator = options.text("separator"), arrays = options.flag("arrays")](Event& event, Arena& arena) {
    return path.update(event, arena, [&](Value& value) -> Result<void> {
      if (value.is(Kind::kNull)) return {};
      if (!value.is(Kind::kObject)) return fail(Errc::kDecode, fmt::format("expected an object, found {}", describe(value.kind())));
      Flattener flattener{separator, arrays, arena};
      for (const Field& field : value.fields()) flattener.add(field.name, field.value);
      SLUICE_CHECK(check_memory(arena));
      flattener.flat.set_type_tag(value.type_tag());
      value = flattener.flat;
      if (const auto name = value.merge_duplicates()) {
        return fail(Errc::kDecode, fmt::format("two fields flatten to '{}'; choose another separator", clean_text(*name, 80)));
      }
      return {};
    });
  });
}

}  // namespace

StepTypes field_steps() {
  using enum config::Kind;
  const auto assignment_keys = [](std::vector<std::string> modes) {
    return Keys{choice_key("mode", std::move(modes)),     optional_key("fields", kMap),
                optional_key("computed", kMap),           optional_key("copy", kMap),
                optional_key("templates", kMap),          optional_key("replace_null", kBool, "false"),
                choice_key("now_precision", {"us", "ms"})};
  };
  return {
      {"add_fields", assignment_keys({"always", "if_exists", "if_missing"}), from_options(assigning_step)},
      {"update_fields", assignment_keys({"if_exists", "always", "if_missing"}), from_options(assigning_step)},
      {"delete_fields", {required_key("fields", kArray)}, from_options(make_delete_fields)},
      {"rename_fields", {required_key("fields", kMap), optional_key("overwrite", kBool, "false")}, from_options(make_rename_fields)},
      {"keep_fields", {required_key("fields", kArray)}, from_options(make_keep_fields)},
      {"flatten",
       {optional_key("field", kString, R"(".")"), optional_key("separator", kString, R"("_")"), optional_key("arrays", kBool, "false")},
       from_options(make_flatten)},
  };
}

}  // namespace sluice::transform
