// SPDX-License-Identifier: Apache-2.0
// Kafka's transforms that add, remove or move fields. The address of a transform identifies it in the schema cache.
#include <fmt/format.h>

#include <algorithm>

#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {
namespace {

bool has_name(const Names& names, std::string_view name) {
  return std::ranges::count(names, name) > 0;
}

struct InsertField {
  struct Insertion {
    std::string_view key{};
    std::string_view name{};
    bool optional = true;
  };
  std::vector<Insertion> insertions{};
  std::string_view constant{};
  bool use_default = true;

  static Smt make(Settings& settings) {
    InsertField smt{.constant = settings.text("static.value"), .use_default = settings.use_default()};
    for (const std::string_view key : {"topic.field", "partition.field", "offset.field", "timestamp.field", "static.field"}) {
      if (!settings.find(key)) continue;
      const std::string_view name = settings.text(key);
      smt.insertions.push_back(
          {key, name.substr(0, name.size() - (name.ends_with('!') || name.ends_with('?') ? 1 : 0)), !name.ends_with('!')});
    }
    settings.finish();
    if (smt.insertions.empty()) settings.reject("static.field", R"(is required, or "topic.field" or "timestamp.field")");
    if (settings.find("static.field")) (void)settings.require("static.value");
    return smt;
  }

  static Schema schema_for(std::string_view key) {
    if (key == "timestamp.field") return {.type = Type::kInt64, .name = kTimestampName, .version = 1};
    if (key == "partition.field") return {.type = Type::kInt32};
    return {.type = key == "offset.field" ? Type::kInt64 : Type::kString};
  }

  [[nodiscard]] Value value_for(std::string_view key, const Datum& target, const Message& message) const {
    if (key == "timestamp.field")
      return integer_value(target.schema != nullptr ? Type::kInstant : Type::kInt64, message.timestamp_ms, message.arena);
    if (key == "partition.field") return integer_value(Type::kInt32, message.partition, message.arena);
    if (key == "offset.field") return integer_value(Type::kInt64, static_cast<std::int64_t>(message.offset), message.arena);
    return string_value(key == "topic.field" ? message.topic : constant);
  }

  void operator()(Datum& target, Message& message) const {
    if (is_null(target.value)) return;
    Value out = target.copy_fields(use_default, message.arena);
    for (const Insertion& added : insertions) out.set(message.arena, added.name, value_for(added.key, target, message));
    if (target.schema == nullptr) {
      order_as_hash_map(out, copy_capacity(target.value));
    } else {
      target.schema = message.schemas.derive(this, target.schema, [&] {
        Schema schema = target.schema->basics();
        schema.members = target.schema->members;
        for (const Insertion& added : insertions) {
          Schema field = schema_for(added.key);
          field.optional = added.optional;
          schema.members.push_back({added.name, message.schemas.add(field)});
        }
        return schema;
      });
    }
    target.value = out;
  }
};

struct ReplaceField {
  Names excluded{};
  Names included{};
  std::map<std::string_view, std::string_view> renames{};
  bool use_default = true;

  static Smt make(Settings& settings) {
    // Kafka 4 ignores the old names, which would let an excluded field through.
    const auto list = [&](std::string_view key, std::string_view old_key) {
      if (settings.find(key) && settings.find(old_key))
        settings.reject(old_key, fmt::format("is the old name of \"{}\"; set only one", key));
      return settings.list(settings.find(key) ? key : old_key);
    };
    ReplaceField smt{
        .excluded = list("exclude", "blacklist"), .included = list("include", "whitelist"), .use_default = settings.use_default()};
    for (const std::string_view rename : settings.list("renames")) {
      if (std::ranges::count(rename, ':') != 1 || rename.ends_with(':')) settings.reject("renames", "must be a list of OLD:NEW");
      smt.renames[rename.substr(0, rename.find(':'))] = rename.substr(rename.find(':') + 1);
    }
    return smt;
  }

  [[nodiscard]] std::optional<std::string_view> new_name(std::string_view name) const {
    if (has_name(excluded, name) || (!included.empty() && !has_name(included, name))) return std::nullopt;
    const auto found = renames.find(name);
    return found == renames.end() ? name : found->second;
  }

  void operator()(Datum& target, Message& message) const {
    if (is_null(target.value)) return;
    Value out = tagged(class_of(target.value), Value::object());
    for (const Field& field : target.copy_fields(use_default, message.arena).fields()) {
      if (const auto name = new_name(field.name)) out.append(message.arena, *name, field.value);
    }
    if (target.schema == nullptr) {
      out.merge_duplicates();
      order_as_hash_map(out, target.value.fields().size());
    } else {
      target.schema = message.schemas.derive(this, target.schema, [&] {
        Schema schema = target.schema->basics();
        for (const Member& member : target.schema->members) {
          if (const auto name = new_name(member.name)) schema.members.push_back({*name, member.schema});
        }
        return schema;
      });
    }
    target.value = out;
  }
};

Smt make_extract_field(Settings& settings) {
  Names path{settings.require("field")};
  if (settings.choice("field.syntax.version", {"V1", "V2"}) == "V2" && !path.front().empty()) {
    if (path.front().find_first_of("` ") != std::string_view::npos)
      settings.reject("field", "cannot have backticks or spaces; use one ExtractField per level");
    path = split_trimmed(path.front(), '.');
  }
  return [path, use_default = settings.use_default()](Datum& target, Message&) {
    for (const std::string_view& name : path) {
      if (!is_null(target.value)) {
        target.require_fields();
        target.value = target.get(name, use_default || &name != &path.back());
      }
      if (target.schema != nullptr) target.schema = &target.schema->require(name);
    }
  };
}

struct HoistField {
  std::string_view field;

  static Smt make(Settings& settings) { return HoistField{settings.require("field")}; }

  void operator()(Datum& target, Message& message) const {
    Value out = tagged(target.schema != nullptr ? Type::kStruct : Type::kMap, Value::object());
    out.append(message.arena, field, target.value);
    target.value = out;
    if (target.schema != nullptr)
      target.schema = message.schemas.derive(this, target.schema, [&] { return Schema{.members = {{field, target.schema}}}; });
  }
};

struct ValueToKey {
  Names fields;
  bool use_default;

  static Smt make(Settings& settings) { return ValueToKey{settings.require_list("fields"), settings.use_default()}; }

  void operator()(Datum& target, Message& message) const {
    target.require_fields();
    Value key = tagged(class_of(target.value), Value::object());
    for (const std::string_view name : fields) key.set(message.arena, name, target.get(name, use_default));
    if (target.schema == nullptr) order_as_hash_map(key, fields.size());
    const auto make_schema = [&] {
      Schema schema;
      for (const std::string_view name : fields) schema.members.push_back({name, &target.schema->require(name)});
      return schema;
    };
    message.key = {target.schema != nullptr ? message.schemas.derive(this, target.schema, make_schema) : nullptr, key};
  }
};

struct Flatten {
  std::string_view delimiter;

  static Smt make(Settings& settings) { return Flatten{settings.text("delimiter", ".")}; }

  [[nodiscard]] std::string_view joined(std::string_view prefix, std::string_view name, Arena& arena) const {
    if (arena.over_limit()) throw DataError("the flattened names need too much memory");
    return prefix.empty() ? name : arena.copy(fmt::format("{}{}{}", prefix, delimiter, name));
  }

  void add_entries(const Value& map, std::string_view prefix, Value& out, Arena& arena) const {
    for (const auto& [name, value] : map.fields()) {
      if (value.is(Kind::kObject)) {
        add_entries(value, joined(prefix, name, arena), out, arena);
      } else if (!is_null(value) && class_of(value) == Type::kInstant) {
        throw DataError(fmt::format("Flatten cannot flatten the date in `{}` without a schema; convert it after Flatten", name));
      } else {
        out.append(arena, joined(prefix, name, arena), value);
      }
    }
  }

  // `parent.value` is the parent's default value.
  void add_members(const Datum& parent, std::string_view prefix, bool optional, Schema& out, SchemaCache& schemas) const {
    for (const auto& [name, inner] : parent.schema->members) {
      const std::string_view path = joined(prefix, name, schemas.arena());
      schemas.charge(path.size());
      Schema field = inner->basics();
      field.optional = optional || inner->optional;
      field.fallback = is_null(inner->fallback) ? format::member(parent.value, name) : inner->fallback;
      if (inner->type == Type::kMap) throw DataError("Flatten cannot flatten a map that has a schema");
      if (inner->type == Type::kStruct) {
        add_members({inner, field.fallback}, path, field.optional, out, schemas);
      } else {
        out.members.push_back({path, schemas.add(field)});
      }
    }
  }

  static void add_fields(const Schema& schema, const Value& parent, const Schema& flat, Value& out, Arena& arena) {
    for (std::size_t i = 0; i < schema.members.size(); ++i) {
      const Schema& inner = *schema.members[i].schema;
      const Value value = is_null(parent) ? Value() : parent.fields()[i].value;
      if (inner.type == Type::kStruct) {
        add_fields(inner, value, flat, out, arena);
      } else {
        out.append(arena, flat.members[out.fields().size()].name, is_null(value) && !is_null(parent) ? inner.fallback : value);
      }
    }
  }

  void operator()(Datum& target, Message& message) const {
    if (is_null(target.value)) return;
    target.require_fields();
    Value out = tagged(class_of(target.value), Value::object());
    if (target.schema == nullptr) {
      add_entries(target.value, "", out, message.arena);
      out.merge_duplicates();
    } else {
      const Schema* const flat = message.schemas.derive(this, target.schema, [&] {
        Schema schema = target.schema->basics();
        add_members({target.schema, target.schema->fallback}, "", target.schema->optional, schema, message.schemas);
        return schema;
      });
      add_fields(*target.schema, target.value, *flat, out, message.arena);
      target.schema = flat;
    }
    target.value = out;
  }
};

struct HeaderFrom {
  Names fields;
  Names headers;
  bool use_default;
  bool moves = false;

  static Smt make(Settings& settings) {
    HeaderFrom smt{settings.require_list("fields"), settings.require_list("headers"), settings.use_default()};
    (void)settings.require("operation");
    smt.moves = settings.choice("operation", {"copy", "move"}) == "move";
    if (smt.fields.size() != smt.headers.size()) settings.reject("headers", R"(must have as many names as "fields")");
    return smt;
  }

  void operator()(Datum& target, Message& message) const {
    Value all = target.copy_fields(use_default, message.arena);
    for (std::size_t i = 0; i < fields.size(); ++i)
      message.add_header(headers[i],
                         {target.schema != nullptr ? target.schema->find(fields[i]) : nullptr, target.get(fields[i], use_default)});
    if (target.schema != nullptr && !moves) return;
    if (target.schema == nullptr) order_as_hash_map(all, copy_capacity(all));
    const auto is_moved = [&](const auto& field) { return moves && has_name(fields, field.name); };
    all.truncate(all.fields().size() - std::ranges::remove_if(all.fields(), is_moved).size());
    target.value = all;
    if (target.schema == nullptr) return;
    target.schema = message.schemas.derive(this, target.schema, [&] {
      Schema schema = target.schema->basics();
      schema.members = target.schema->members;
      std::erase_if(schema.members, is_moved);
      return schema;
    });
  }
};

struct SetSchemaMetadata {
  std::optional<std::string_view> name;
  std::optional<std::int64_t> version;
  bool use_default;

  static Smt make(Settings& settings) {
    const SetSchemaMetadata smt{settings.find("schema.name"), settings.integer("schema.version"), settings.use_default()};
    if (!smt.name && !smt.version) settings.reject("schema.name", R"(is required, or "schema.version")");
    return smt;
  }

  void operator()(Datum& target, Message& message) const {
    if (target.schema == nullptr && is_null(target.value)) return;
    if (target.schema == nullptr || target.schema->type != Type::kStruct) throw DataError("expected a struct with a schema");
    if (!is_null(target.value)) target.value = target.copy_fields(use_default, message.arena);
    target.schema = message.schemas.derive(this, target.schema, [&] {
      Schema schema = *target.schema;
      if (name) schema.name = name;
      if (version) schema.version = version;
      return schema;
    });
  }
};

}  // namespace

Smt make_flatten(std::string_view delimiter) {
  return Flatten{delimiter};
}

SmtClasses field_smts() {
  return {{"ExtractField", make_extract_field, true},
          {"Flatten", Flatten::make, true},
          {"HeaderFrom", HeaderFrom::make, true},
          {"HoistField", HoistField::make, true},
          {"InsertField", InsertField::make, true},
          {"ReplaceField", ReplaceField::make, true},
          {"SetSchemaMetadata", SetSchemaMetadata::make, true},
          {"ValueToKey", ValueToKey::make}};
}

}  // namespace sluice::smt
