// SPDX-License-Identifier: Apache-2.0
// The registry's contents in memory, and the log records that change them. docs/internals/schema-registry.md specifies the records.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "runtime/modules/registry/schemas/schemas.hpp"
#include "runtime/modules/registry/server/errc.hpp"

namespace sluice::registry {

using Id = std::int32_t;
using VersionNumber = std::int32_t;
inline constexpr VersionNumber kLatest = -1;

struct Reference {
  std::string name{};
  std::string subject{};
  VersionNumber version = 0;
  bool operator==(const Reference&) const = default;
};

struct Content {
  schemas::Type type = schemas::Type::avro;
  std::string text{};
  std::vector<Reference> references{};
  bool operator==(const Content&) const = default;
};

struct StoredSchema {
  Content content{};
  std::size_t uses = 0;                           // versions, including soft-deleted ones; an unused schema only reserves its id
  mutable std::optional<std::string> identity{};  // computed on demand
};

struct Version {
  Id id = 0;
  bool deleted = false;
};
using Versions = std::map<VersionNumber, Version>;

// The name of a setting, such as "compatibility" or "mode", to its value.
using Settings = std::map<std::string, std::string, std::less<>>;

// The operations of one log record. They apply together.
class Change {
 public:
  // `is_allocated` is false for an id that the client chose.
  void add_schema(Id id, const Content& content, bool is_allocated);
  void set_version(std::string_view subject, VersionNumber number, Version version);
  void remove_version(std::string_view subject, VersionNumber number);
  // An empty subject is the global scope, and an empty value removes the setting.
  void set(std::string_view subject, std::string_view name, std::string_view value);

  [[nodiscard]] bool empty() const { return operations_.empty(); }
  [[nodiscard]] std::string encode(std::uint64_t base, std::string_view cluster) const;

 private:
  boost::json::array operations_;
};

// Not thread-safe, even if const. Lookups throw Refusal.
struct State {
  std::uint64_t revision = 0;  // the number of applied records
  std::string cluster{};       // the cluster id in the last applied record
  bool owes_id_gap = false;    // the log was restored or an id imported, and no id has been allocated since
  std::map<Id, StoredSchema> schemas{};
  std::map<std::string, Versions, std::less<>> subjects{};  // none is empty
  std::map<std::string, Settings, std::less<>> settings{};

  // Returns false, and changes nothing, if the record is based on an earlier revision. Throws std::exception if it is malformed, or if a
  // record before it is missing.
  bool apply(std::string_view record);

  [[nodiscard]] const Content& content(Id id) const;
  [[nodiscard]] const Version* find(std::string_view subject, VersionNumber number) const;
  // Empty if the subject does not exist.
  [[nodiscard]] Versions versions(std::string_view subject, bool with_deleted) const;
  [[nodiscard]] Versions existing_versions(std::string_view subject, bool with_deleted) const;
  // `number` may be kLatest.
  [[nodiscard]] std::pair<VersionNumber, Version> version(std::string_view subject, VersionNumber number, bool with_deleted) const;
  // The ids of the schemas that refer to this version.
  [[nodiscard]] std::vector<Id> referrers(std::string_view subject, VersionNumber number, bool with_deleted) const;

  // Empty if the scope itself has no such setting.
  [[nodiscard]] std::string own_setting(std::string_view subject, std::string_view name) const;
  // The subject's setting, else the global one, else the default.
  [[nodiscard]] std::string setting(std::string_view subject, std::string_view name) const;

  [[nodiscard]] std::shared_ptr<const schemas::Schema> parse(const Content& content, bool normalize,
                                                             schemas::Origin origin = schemas::Origin::stored) const;
  [[nodiscard]] std::string identity(const Content& content, const schemas::Schema& parsed) const;
  // Empty for an imported schema that cannot be parsed.
  [[nodiscard]] const std::string& identity(Id id) const;
};

[[nodiscard]] std::string_view type_name(schemas::Type type);
// Reads `schema`, `schemaType` and `references`.
[[nodiscard]] Content read_content(const boost::json::object& from);
// Leaves out the default type and empty references, as Confluent's registry does.
void write_content(const Content& content, boost::json::object& into);

// Fields of a request. They return nothing if the field is absent or null, and throw Refusal if it has another type.
[[nodiscard]] std::optional<std::string> text_field(const boost::json::object& from, std::string_view name);
[[nodiscard]] std::optional<std::int32_t> integer_field(const boost::json::object& from, std::string_view name);
[[nodiscard]] std::optional<bool> flag_field(const boost::json::object& from, std::string_view name);

}  // namespace sluice::registry
