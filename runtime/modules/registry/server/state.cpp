// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/server/state.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <boost/json.hpp>

namespace sluice::registry {
namespace {

constexpr std::size_t kDependenciesMax = 200;
constexpr std::size_t kDependencyBytesMax = 8U << 20;

const boost::json::value* given_field(const boost::json::object& from, std::string_view name) {
  const boost::json::value* value = from.if_contains(name);
  return value == nullptr || value->is_null() ? nullptr : value;
}

class DependencyList {
 public:
  DependencyList(const State& state, schemas::Origin origin) : state_(state), origin_(origin) {}

  void add(const std::vector<Reference>& references) {
    for (const Reference& reference : references) {
      const Version* version = state_.find(reference.subject, reference.version);
      if (version == nullptr) {
        throw Refusal(Code::kInvalidSchema, fmt::format("The reference '{}' names version {} of subject '{}', which does not exist",
                                                        reference.name, reference.version, reference.subject));
      }
      const auto [known, is_new] = names_.emplace(reference.name, version->id);
      if (known->second != version->id && origin_ == schemas::Origin::submitted) {
        throw Refusal(Code::kInvalidSchema, fmt::format("The reference '{}' names two schemas, directly or indirectly: the ids {} and {}",
                                                        reference.name, known->second, version->id));
      }
      if (!is_new) continue;
      const Content& content = state_.content(version->id);
      bytes_ += content.text.size();
      if (names_.size() > kDependenciesMax || bytes_ > kDependencyBytesMax)
        throw Refusal(Code::kInvalidSchema, "A schema may depend on at most 200 others, with 8 MiB of text in total");
      add(content.references);
      items_.push_back({reference.name, content.text});
    }
  }
  [[nodiscard]] const std::vector<schemas::Dependency>& items() const { return items_; }

 private:
  const State& state_;
  schemas::Origin origin_;
  std::map<std::string, Id> names_;
  std::size_t bytes_ = 0;
  std::vector<schemas::Dependency> items_;
};

void apply_registry_operation(const boost::json::object& operation, State& state) {
  const std::string kind = text_field(operation, "op").value_or("");
  const std::string subject = text_field(operation, "subject").value_or("");
  const Id id = integer_field(operation, "id").value_or(0);
  if (kind == "schema") {
    state.schemas.emplace(id, StoredSchema{.content = read_content(operation)});
    // The registry that chose an imported id may have handed out higher ones, and deleted them permanently.
    state.owes_id_gap = !flag_field(operation, "allocated").value_or(false);
  } else if (kind == "version" || kind == "remove") {
    const VersionNumber number = integer_field(operation, "version").value_or(0);
    if (const Version* old = state.find(subject, number)) --state.schemas.at(old->id).uses;
    if (kind == "version") {
      ++state.schemas.at(id).uses;
      state.subjects[subject][number] = {id, flag_field(operation, "deleted").value_or(false)};
    } else {
      state.subjects[subject].erase(number);
      if (state.subjects[subject].empty()) state.subjects.erase(subject);
    }
  } else if (kind == "set") {
    state.settings[subject][text_field(operation, "name").value_or("")] = text_field(operation, "value").value_or("");
  } else {
    throw std::runtime_error(fmt::format("unknown operation '{}'", kind));
  }
}

}  // namespace

std::optional<std::string> text_field(const boost::json::object& from, std::string_view name) {
  const boost::json::value* value = given_field(from, name);
  if (value == nullptr) return std::nullopt;
  if (!value->is_string()) throw Refusal(Code::kBadRequest, fmt::format("'{}' must be a string", name));
  return std::string(std::string_view(value->get_string()));
}

std::optional<std::int32_t> integer_field(const boost::json::object& from, std::string_view name) {
  const boost::json::value* value = given_field(from, name);
  if (value == nullptr) return std::nullopt;
  if (!value->is_int64() || !std::in_range<std::int32_t>(value->get_int64()))
    throw Refusal(Code::kBadRequest, fmt::format("'{}' must be a 32-bit integer", name));
  return static_cast<std::int32_t>(value->get_int64());
}

std::optional<bool> flag_field(const boost::json::object& from, std::string_view name) {
  const boost::json::value* value = given_field(from, name);
  if (value == nullptr) return std::nullopt;
  if (!value->is_bool()) throw Refusal(Code::kBadRequest, fmt::format("'{}' must be true or false", name));
  return value->get_bool();
}

std::string_view type_name(schemas::Type type) {
  if (type == schemas::Type::avro) return "AVRO";
  return type == schemas::Type::protobuf ? "PROTOBUF" : "JSON";
}

Content read_content(const boost::json::object& from) {
  Content content{.text = text_field(from, "schema").value_or("")};
  if (content.text.empty()) throw Refusal(Code::kInvalidSchema, "Empty schema");
  const std::string type = text_field(from, "schemaType").value_or("");
  if (type == "PROTOBUF") content.type = schemas::Type::protobuf;
  if (type == "JSON") content.type = schemas::Type::json;
  if (!type.empty() && type != type_name(content.type)) throw Refusal(Code::kInvalidSchema, "'schemaType' must be AVRO, PROTOBUF or JSON");
  const boost::json::value* references = given_field(from, "references");
  if (references == nullptr) return content;
  if (!references->is_array() || references->get_array().size() > kDependenciesMax)
    throw Refusal(Code::kInvalidSchema, "'references' must be an array of at most 200 objects");
  for (const boost::json::value& item : references->get_array()) {
    const boost::json::object fields = item.is_object() ? item.get_object() : boost::json::object();
    Reference reference{text_field(fields, "name").value_or(""), text_field(fields, "subject").value_or(""),
                        integer_field(fields, "version").value_or(0)};
    if (reference.name.empty() || reference.subject.empty() || reference.version == 0)
      throw Refusal(Code::kInvalidSchema, "A reference needs a 'name', a 'subject' and a 'version'");
    content.references.push_back(std::move(reference));
  }
  return content;
}

void write_content(const Content& content, boost::json::object& into) {
  if (content.type != schemas::Type::avro) into["schemaType"] = type_name(content.type);
  boost::json::array references;
  for (const Reference& reference : content.references)
    references.push_back(boost::json::object{{"name", reference.name}, {"subject", reference.subject}, {"version", reference.version}});
  if (!references.empty()) into["references"] = std::move(references);
  into["schema"] = content.text;
}

void Change::add_schema(Id id, const Content& content, bool is_allocated) {
  boost::json::object operation{{"op", "schema"}, {"id", id}, {"allocated", is_allocated}};
  write_content(content, operation);
  operations_.push_back(std::move(operation));
}

void Change::set_version(std::string_view subject, VersionNumber number, Version version) {
  operations_.push_back(
      boost::json::object{{"op", "version"}, {"subject", subject}, {"version", number}, {"id", version.id}, {"deleted", version.deleted}});
}

void Change::remove_version(std::string_view subject, VersionNumber number) {
  operations_.push_back(boost::json::object{{"op", "remove"}, {"subject", subject}, {"version", number}});
}

void Change::set(std::string_view subject, std::string_view name, std::string_view value) {
  operations_.push_back(boost::json::object{{"op", "set"}, {"subject", subject}, {"name", name}, {"value", value}});
}

std::string Change::encode(std::uint64_t base, std::string_view cluster) const {
  return boost::json::serialize(boost::json::object{{"base", base}, {"cluster", cluster}, {"ops", operations_}});
}

bool State::apply(std::string_view record) {
  const boost::json::value parsed = boost::json::parse(record);
  const auto base = parsed.at("base").to_number<std::uint64_t>();
  if (base < revision) return false;
  // Going on would void all later records and hand out their ids again.
  if (base > revision) throw std::runtime_error("an earlier record was lost; restore a backup");
  const std::string writer = text_field(parsed.as_object(), "cluster").value_or("");
  if (revision > 0 && writer != cluster) owes_id_gap = true;
  cluster = writer;
  for (const boost::json::value& operation : parsed.at("ops").as_array()) apply_registry_operation(operation.as_object(), *this);
  ++revision;
  return true;
}

const Content& State::content(Id id) const {
  const auto found = schemas.find(id);
  if (found == schemas.end() || found->second.uses == 0) throw Refusal(Code::kSchemaNotFound, fmt::format("Schema {} not found", id));
  return found->second.content;
}

const Version* State::find(std::string_view subject, VersionNumber number) const {
  const auto all = subjects.find(subject);
  if (all == subjects.end()) return nullptr;
  const auto found = all->second.find(number);
  return found == all->second.end() ? nullptr : &found->second;
}

Versions State::versions(std::string_view subject, bool with_deleted) const {
  const auto found = subjects.find(subject);
  Versions result = found == subjects.end() ? Versions() : found->second;
  if (!with_deleted) std::erase_if(result, [](const auto& entry) { return entry.second.deleted; });
  return result;
}

Versions State::existing_versions(std::string_view subject, bool with_deleted) const {
  Versions result = versions(subject, with_deleted);
  if (result.empty()) throw Refusal(Code::kSubjectNotFound, fmt::format("Subject '{}' not found.", subject));
  return result;
}

std::pair<VersionNumber, Version> State::version(std::string_view subject, VersionNumber number, bool with_deleted) const {
  const Versions all = existing_versions(subject, with_deleted);
  const auto found = number == kLatest ? std::prev(all.end()) : all.find(number);
  if (found == all.end()) throw Refusal(Code::kVersionNotFound, fmt::format("Version {} not found.", number));
  return *found;
}

std::vector<Id> State::referrers(std::string_view subject, VersionNumber number, bool with_deleted) const {
  const auto is_target = [&](const Reference& reference) { return reference.subject == subject && reference.version == number; };
  std::set<Id> ids;
  for (const auto& [name, all] : subjects) {
    for (const auto& [other, entry] : all) {
      if ((with_deleted || !entry.deleted) && std::ranges::any_of(content(entry.id).references, is_target)) ids.insert(entry.id);
    }
  }
  return {ids.begin(), ids.end()};
}

std::string State::own_setting(std::string_view subject, std::string_view name) const {
  const auto scope = settings.find(subject);
  if (scope == settings.end()) return {};
  const auto found = scope->second.find(name);
  return found == scope->second.end() ? std::string() : found->second;
}

std::string State::setting(std::string_view subject, std::string_view name) const {
  std::string global = own_setting("", name);
  if (global == "READONLY_OVERRIDE") return global;
  if (std::string own = own_setting(subject, name); !own.empty()) return own;
  if (!global.empty()) return global;
  if (name == "mode") return "READWRITE";
  return name == "compatibility" ? "BACKWARD" : "";
}

std::shared_ptr<const schemas::Schema> State::parse(const Content& content, bool normalize, schemas::Origin origin) const {
  DependencyList dependencies(*this, origin);
  dependencies.add(content.references);
  auto parsed = schemas::parse(content.type, content.text, dependencies.items(), normalize, origin);
  if (!parsed) throw Refusal(Code::kInvalidSchema, "Invalid schema: " + parsed.error().message());
  return *std::move(parsed);
}

std::string State::identity(const Content& content, const schemas::Schema& parsed) const {
  // Clients list the same references in different orders.
  std::set<std::string> references;
  for (const Reference& reference : content.references)
    references.insert(boost::json::serialize(boost::json::array{reference.name, reference.subject, reference.version}));
  return fmt::format("{}{}\n{}", type_name(content.type), fmt::join(references, ""), parsed.identity());
}

const std::string& State::identity(Id id) const {
  static const std::string kUnknown;
  const StoredSchema& stored = schemas.at(id);
  if (stored.identity) return *stored.identity;
  try {
    DependencyList(*this, schemas::Origin::stored).add(stored.content.references);
  } catch (const Refusal&) {
    return kUnknown;  // not cached, because an import may still add a missing reference, at any depth
  }
  try {
    return stored.identity.emplace(identity(stored.content, *parse(stored.content, false)));
  } catch (const Refusal&) {
    return stored.identity.emplace();
  }
}

}  // namespace sluice::registry
