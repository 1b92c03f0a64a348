// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/server/rules.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <limits>
#include <ranges>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/utf8.hpp>

#include "core/base/clock.hpp"

namespace sluice::registry {
namespace {

constexpr std::size_t kSubjectBytesMax = 1024;
constexpr std::size_t kReasonsMax = 20;
constexpr std::chrono::sys_days kIdEpoch = std::chrono::year(2026) / 1 / 1;
constexpr std::int64_t kIdGapFallback = 1'000'000;  // if the clock is behind the ids, or beyond 32 bits
constexpr std::int64_t kIdMax = std::numeric_limits<Id>::max();

std::string upper_case(std::string text) {
  for (char& c : text) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return text;
}

bool holds_data(const boost::json::value& value) {
  if (value.is_object()) return std::ranges::any_of(value.get_object(), [](const auto& field) { return holds_data(field.value()); });
  return value.is_array() ? !value.get_array().empty() : !value.is_null();
}

// The schema of a request, with references to the latest version resolved.
struct Candidate {
  Candidate(const State& state, const Registration& wanted)
      : content(wanted.content), normalize(wanted.normalize || state.setting(wanted.subject, "normalize") == "true") {
    for (Reference& reference : content.references) {
      reference.subject = checked_subject(reference.subject);
      const Versions live = state.versions(reference.subject, false);
      if (reference.version == kLatest && !live.empty()) reference.version = live.rbegin()->first;
    }
    parsed = state.parse(content, normalize);
    content.text = parsed->text();
    if (content.text.size() > 2 * kSchemaTextBytesMax) throw Refusal(Code::kInvalidSchema, "The formatted schema is larger than 2 MiB");
    identity = state.identity(content, *parsed);
  }

  [[nodiscard]] bool equals(const State& state, Id id) const {
    if (state.identity(id) == identity) return true;
    if (!normalize || state.identity(id).empty()) return false;
    return state.identity(state.content(id), *state.parse(state.content(id), true)) == identity;
  }

  // A new schema gets checks that a stored or imported one may fail.
  void check_as_new(const State& state) const { std::ignore = state.parse(content, false, schemas::Origin::submitted); }

  Content content;
  bool normalize;
  std::shared_ptr<const schemas::Schema> parsed;
  std::string identity;
};

std::optional<std::pair<VersionNumber, Version>> find_equal(const State& state, const Candidate& candidate, const Versions& versions) {
  for (const auto& entry : std::views::reverse(versions)) {
    if (candidate.equals(state, entry.second.id)) return entry;
  }
  return std::nullopt;
}

std::vector<std::string> compare_with(const State& state, const Candidate& candidate, std::string_view level, const Versions& earlier) {
  std::vector<std::string> reasons;
  if (level == "NONE") return reasons;
  for (const auto& entry : std::views::reverse(earlier)) {
    const auto add = [&](std::string_view format, const std::vector<std::string>& found) {
      for (const std::string& reason : found) reasons.push_back(fmt::format(fmt::runtime(format), entry.first, reason));
    };
    const Content& old = state.content(entry.second.id);
    if (old.type != candidate.content.type) {
      add("version {} has the schema type {}", {std::string(type_name(old.type))});
    } else if (state.identity(entry.second.id).empty()) {
      add("version {} {}", {"was imported and cannot be parsed"});
    } else {
      const auto parsed = state.parse(old, false);
      if (!level.starts_with("FORWARD")) add("the new schema cannot read version {}: {}", candidate.parsed->cannot_read(*parsed));
      if (!level.starts_with("BACKWARD")) add("version {} cannot read the new schema: {}", parsed->cannot_read(*candidate.parsed));
    }
    if (!reasons.empty() || !level.ends_with("_TRANSITIVE")) break;
  }
  reasons.resize(std::min(reasons.size(), kReasonsMax));
  return reasons;
}

Id allocate_id(const State& state, std::string_view cluster) {
  std::int64_t id = state.schemas.empty() ? 1 : std::int64_t{state.schemas.rbegin()->first} + 1;
  if (state.owes_id_gap || (state.revision > 0 && state.cluster != cluster)) {
    const std::int64_t now = id_clock() + 1;
    id = now >= id && now < kIdMax - kIdGapFallback ? now : id + kIdGapFallback;
  }
  if (id > kIdMax) throw Refusal(Code::kNotPermitted, "All schema ids are used");
  return static_cast<Id>(id);
}

VersionNumber next_version(const State& state, std::string_view subject) {
  const Versions all = state.versions(subject, true);
  if (all.empty()) return 1;
  if (all.rbegin()->first == kIdMax) throw Refusal(Code::kNotPermitted, "All version numbers of this subject are used");
  return all.rbegin()->first + 1;
}

// `is_same` compares the schema with the one that has its id here.
void add_with_id(const State& state, Change& change, const Registration& wanted, bool deleted, const std::function<bool()>& is_same) {
  if (!state.schemas.contains(wanted.id)) {
    change.add_schema(wanted.id, wanted.content, false);
  } else if (state.schemas.at(wanted.id).content != wanted.content && !is_same()) {
    throw Refusal(Code::kNotPermitted, fmt::format("The id {} belongs to another schema", wanted.id));
  }
  const Version* present = state.find(wanted.subject, wanted.version);
  if (present != nullptr && present->id != wanted.id) {
    throw Refusal(Code::kNotPermitted,
                  fmt::format("Version {} of subject '{}' has the id {}, not {}", wanted.version, wanted.subject, present->id, wanted.id));
  }
  if (present == nullptr || (deleted && !present->deleted)) change.set_version(wanted.subject, wanted.version, {wanted.id, deleted});
}

Id register_in_import_mode(const State& state, Change& change, Registration wanted, const Candidate& candidate) {
  if (wanted.id == 0) throw Refusal(Code::kNotPermitted, fmt::format("Subject {} is in import mode, so send an 'id'", wanted.subject));
  if (wanted.version == 0) {
    wanted.version = next_version(state, wanted.subject);
    for (const auto& [number, version] : state.versions(wanted.subject, false)) {
      if (version.id == wanted.id) wanted.version = number;
    }
  }
  wanted.content = candidate.content;
  add_with_id(state, change, wanted, false, [&] { return state.identity(wanted.id) == candidate.identity; });
  if (const Version* present = state.find(wanted.subject, wanted.version); present != nullptr && present->deleted)
    change.set_version(wanted.subject, wanted.version, {wanted.id, false});
  return wanted.id;
}

// A soft-deleted schema still decodes records, so it protects its references from permanent deletion.
void check_unreferenced(const State& state, std::string_view subject, VersionNumber number, bool permanently, const Versions& leaving) {
  std::vector<Id> ids = state.referrers(subject, number, permanently);
  std::erase_if(ids, [&](Id id) {
    const auto count = std::ranges::count_if(leaving, [id](const auto& entry) { return entry.second.id == id; });
    return std::cmp_equal(count, state.schemas.at(id).uses);
  });
  if (ids.empty()) return;
  throw Refusal(Code::kReferenced, fmt::format("One or more references exist to version {} of subject '{}', from the schema ids {}", number,
                                               subject, fmt::join(ids, ", ")));
}

void remove_subject_settings(Change& change, std::string_view subject) {
  for (const char* name : {"compatibility", "normalize", "mode"}) change.set(subject, name, "");
}

}  // namespace

std::int64_t id_clock() {
  return (std::chrono::microseconds(system_clock().wall().value()) - kIdEpoch.time_since_epoch()) / kIdTick;
}

std::string checked_subject(std::string_view name) {
  if (name.starts_with(":.:")) name.remove_prefix(3);
  if (name.starts_with(":.") || name.starts_with(":*:")) throw Refusal(Code::kInvalidSubject, "Schema contexts are not supported");
  const bool has_control = std::ranges::any_of(name, [](unsigned char c) { return c < ' ' || c == 0x7f; });
  if (name.empty() || name.size() > kSubjectBytesMax || has_control || !is_utf8(name))
    throw Refusal(Code::kInvalidSubject, "A subject has 1 to 1024 bytes of UTF-8, without control characters");
  return std::string(name);
}

Registration read_registration(const boost::json::object& from) {
  for (const char* name : {"metadata", "ruleSet", "schemaTagsToAdd", "schemaTagsToRemove"}) {
    if (const auto* value = from.if_contains(name); value != nullptr && holds_data(*value))
      throw Refusal(Code::kInvalidSchema, fmt::format("'{}' is not supported", name));
  }
  Registration wanted{.content = read_content(from),
                      .id = std::max(integer_field(from, "id").value_or(0), 0),
                      .version = std::max(integer_field(from, "version").value_or(0), 0)};
  if (wanted.content.text.size() > kSchemaTextBytesMax) throw Refusal(Code::kInvalidSchema, "The schema is larger than 1 MiB");
  return wanted;
}

void check_writable(const State& state, std::string_view subject) {
  if (!state.setting(subject, "mode").starts_with("READONLY")) return;
  throw Refusal(Code::kNotPermitted, (subject.empty() ? "The registry" : fmt::format("Subject {}", subject)) + " is in read-only mode");
}

Id register_schema(const State& state, Change& change, const Registration& wanted, std::string_view cluster) {
  const Candidate candidate(state, wanted);
  if (state.setting(wanted.subject, "mode") == "IMPORT" && wanted.id != 0) return register_in_import_mode(state, change, wanted, candidate);
  const Versions live = state.versions(wanted.subject, false);
  // Serializers register on every start, so a known schema is accepted in every mode.
  if (const auto known = find_equal(state, candidate, live); known && (wanted.id == 0 || wanted.id == known->second.id))
    return known->second.id;
  check_writable(state, wanted.subject);
  if (state.setting(wanted.subject, "mode") == "IMPORT") return register_in_import_mode(state, change, wanted, candidate);
  if (wanted.id != 0) throw Refusal(Code::kNotPermitted, fmt::format("Subject {} is not in import mode", wanted.subject));
  candidate.check_as_new(state);
  const VersionNumber number = next_version(state, wanted.subject);
  if (wanted.version != 0 && wanted.version != number)
    throw Refusal(Code::kInvalidSchema, fmt::format("The next version is {}, not {}", number, wanted.version));
  const std::string level = state.setting(wanted.subject, "compatibility");
  if (const auto reasons = compare_with(state, candidate, level, live); !reasons.empty()) {
    throw Refusal(Code::kIncompatible,
                  fmt::format("Schema being registered is incompatible with an earlier schema for subject \"{}\" at level {}: {}",
                              wanted.subject, level, fmt::join(reasons, "; ")));
  }
  const auto equal = std::ranges::find_if(
      state.schemas, [&](const auto& entry) { return entry.second.uses > 0 && state.identity(entry.first) == candidate.identity; });
  const Id id = equal != state.schemas.end() ? equal->first : allocate_id(state, cluster);
  if (equal == state.schemas.end()) change.add_schema(id, candidate.content, true);
  change.set_version(wanted.subject, number, {id, false});
  return id;
}

std::pair<VersionNumber, Version> look_up(const State& state, const Registration& wanted, bool with_deleted) {
  const Versions versions = state.existing_versions(wanted.subject, with_deleted);
  if (const auto found = find_equal(state, Candidate(state, wanted), versions)) return *found;
  throw Refusal(Code::kSchemaNotFound, "Schema not found");
}

std::vector<std::string> incompatibilities(const State& state, const Registration& wanted, const Versions& earlier) {
  const Candidate candidate(state, wanted);
  if (!find_equal(state, candidate, earlier)) candidate.check_as_new(state);
  return compare_with(state, candidate, state.setting(wanted.subject, "compatibility"), earlier);
}

VersionNumber delete_version(const State& state, Change& change, std::string_view subject, VersionNumber number, bool permanently) {
  const auto [found, version] = state.version(subject, number, permanently || number != kLatest);
  check_writable(state, subject);
  if (version.deleted && !permanently) {
    throw Refusal(Code::kVersionSoftDeleted,
                  fmt::format("Subject '{}' Version {} was soft deleted. Set permanent=true to delete permanently", subject, found));
  }
  if (!version.deleted && permanently) {
    throw Refusal(Code::kVersionNotSoftDeleted,
                  fmt::format("Subject '{}' Version {} was not deleted first before being permanently deleted", subject, found));
  }
  check_unreferenced(state, subject, found, permanently, {});
  if (permanently) {
    change.remove_version(subject, found);
  } else {
    change.set_version(subject, found, {version.id, true});
    if (state.versions(subject, false).size() == 1) remove_subject_settings(change, subject);
  }
  return found;
}

std::vector<VersionNumber> delete_subject(const State& state, Change& change, std::string_view subject, bool permanently) {
  const Versions all = state.existing_versions(subject, true);
  const Versions live = state.versions(subject, false);
  check_writable(state, subject);
  if (live.empty() && !permanently)
    throw Refusal(Code::kSubjectSoftDeleted,
                  fmt::format("Subject '{}' was soft deleted. Set permanent=true to delete permanently", subject));
  if (!live.empty() && permanently)
    throw Refusal(Code::kSubjectNotSoftDeleted,
                  fmt::format("Subject '{}' was not deleted first before being permanently deleted", subject));
  std::vector<VersionNumber> numbers;
  for (const auto& [number, version] : permanently ? all : live) {
    check_unreferenced(state, subject, number, permanently, all);
    permanently ? change.remove_version(subject, number) : change.set_version(subject, number, {version.id, true});
    numbers.push_back(number);
  }
  remove_subject_settings(change, subject);
  return numbers;
}

std::string checked_level(std::string level) {
  constexpr auto kLevels = std::to_array<std::string_view>(
      {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"});
  level = upper_case(std::move(level));
  if (std::ranges::count(kLevels, level) > 0) return level;
  throw Refusal(Code::kInvalidConfig, fmt::format("Invalid compatibility level. Valid values are {}", fmt::join(kLevels, ", ")));
}

void set_mode(const State& state, Change& change, std::string_view subject, std::string mode, bool force) {
  mode = upper_case(std::move(mode));
  if (mode != "READWRITE" && mode != "READONLY" && mode != "IMPORT" && (mode != "READONLY_OVERRIDE" || !subject.empty()))
    throw Refusal(Code::kInvalidMode, "Invalid mode. Valid values are READWRITE, READONLY, IMPORT and, globally, READONLY_OVERRIDE");
  const auto is_live = [&](const auto& entry) {
    return (subject.empty() || entry.first == subject) && !state.versions(entry.first, false).empty();
  };
  if (mode == "IMPORT" && !force && state.setting(subject, "mode") != mode && std::ranges::any_of(state.subjects, is_live))
    throw Refusal(Code::kNotPermitted, "Cannot import since found existing subjects; set force=true to keep them");
  change.set(subject, "mode", mode);
}

void import_version(const State& state, Change& change, const Registration& wanted, bool deleted) {
  if (wanted.id == 0 || wanted.version == 0) throw Refusal(Code::kBadRequest, "'id' and 'version' must be positive");
  add_with_id(state, change, wanted, deleted, [&] { return state.identity(wanted.id) == Candidate(state, wanted).identity; });
}

}  // namespace sluice::registry
