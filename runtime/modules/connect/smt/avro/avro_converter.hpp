// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/connect/smt/avro/mapping.hpp"
#include "runtime/modules/connect/smt/settings.hpp"
#include "runtime/modules/formats/registry.hpp"

namespace sluice::smt {

// Confluent's AvroConverter, for either keys or values. decode() and encode() also throw format::RegistryError, which is no record's fault.
class AvroConverter {
 public:
  struct Role {
    bool is_key = false;
    bool is_input = false;
  };

  // Reads the format's table at `pointer`. Paths are relative to `directory`. Throws SettingError.
  AvroConverter(const Value& table, const std::string& pointer, Role role, const std::filesystem::path& directory);

  // The header that may hold the schema id in place of the payload.
  [[nodiscard]] std::string_view id_header() const { return is_key_ ? "__key_schema_id" : "__value_schema_id"; }
  // `header` is the value of id_header(), or empty. The result points into `bytes`, the arena and this converter.
  [[nodiscard]] Datum decode(std::string_view bytes, std::string_view header, Arena& arena);
  // Returns nothing for a null. `topic` is the Kafka name, from which the subject follows.
  [[nodiscard]] std::optional<std::string_view> encode(const Datum& datum, std::string_view topic, Arena& arena, SchemaCache& schemas);

  void start_batch() { registry_->start_batch(); }
  void cancel() { registry_->cancel(); }  // [any thread]

 private:
  enum class Strategy : std::uint8_t { kTopic, kRecord, kTopicRecord };

  // The schema of an id never changes, so an unusable one is remembered too.
  struct Registered {
    std::optional<format::AvroTypes> types{};
    SchemaCache owner{};
    std::optional<const Schema*> schema{};  // empty until a record has been read
    std::string problem{};
  };
  struct Derived {
    format::AvroTypes types;
    std::map<std::string, std::uint32_t> ids{};  // by subject
  };

  void read_options(Settings& settings, bool is_input);
  [[nodiscard]] Registered& registered(const format::SchemaId& id);
  [[nodiscard]] std::string subject_of(std::string_view topic, const AvroType& type) const;

  bool is_key_;
  bool registers_ = true;
  bool uses_latest_ = false;
  Strategy strategy_ = Strategy::kTopic;
  AvroMapping mapping_;
  std::optional<format::Registry> registry_;
  std::map<format::SchemaId, Registered> by_id_;  // never evicted: a SchemaCache is keyed by the addresses of these schemas
  std::map<std::string, Derived> by_text_;
  std::size_t derived_bytes_ = 0;
};

}  // namespace sluice::smt
