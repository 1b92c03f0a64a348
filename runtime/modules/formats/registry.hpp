// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <stop_token>

#include <sluice/http_client.hpp>

#include "codec/value/schema.hpp"

namespace sluice::format {

struct RegistrySettings {
  std::string url{};
  std::string schema_type{};  // AVRO, PROTOBUF or JSON
  std::string username{};
  std::string password{};
  std::string token{};
  HttpOptions http{};
};

// The registry gave no usable response. No record is at fault.
struct RegistryError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// The registry states that an id or a subject does not exist.
struct RegistryMiss : FormatError {
  using FormatError::FormatError;
};

// A registry's name for a schema: a number, or a GUID in its text form.
struct SchemaId {
  std::uint32_t number = 0;
  std::string guid{};

  [[nodiscard]] std::string text() const { return guid.empty() ? std::to_string(number) : guid; }
  auto operator<=>(const SchemaId&) const = default;
};

// A blocking client for a Confluent-compatible schema registry. Throws RegistryError, RegistryMiss, or FormatError if a schema has
// another type.
//
// A failure is remembered until the next batch. Every record of a batch was written before the registry responded, so a remembered
// miss never hides a schema that was registered for a newer record.
class Registry {
 public:
  explicit Registry(RegistrySettings settings) : settings_(std::move(settings)) {}

  void start_batch();
  [[nodiscard]] SchemaTexts schema(const SchemaId& id);
  // Version 0 is the latest.
  [[nodiscard]] std::uint32_t id_of_version(std::string_view subject, std::int64_t version);
  [[nodiscard]] std::uint32_t id_of_schema(std::string_view subject, std::string_view text, bool register_it);
  // Makes the running request and all later ones throw RegistryError. [any thread]
  void cancel() { stop_.request_stop(); }

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Miss {
    std::uint64_t batch = 0;
    Time time{};
    std::string message{};
  };

  // A GET, or a POST if there is a body.
  [[nodiscard]] Value request(const std::string& path, const std::string& body, Arena& arena);
  // A GET that confirms a miss, because a replica of the registry may lag behind the one that registered the schema.
  [[nodiscard]] Value look_up(const std::string& path, Arena& arena);
  [[nodiscard]] Value referenced(const Value& reference, Arena& arena);
  void collect(const std::string& name, const Value& response, std::set<std::string>& seen, SchemaTexts& texts);
  void sleep_until(Time time) const;

  RegistrySettings settings_;
  std::stop_source stop_;
  std::uint64_t batch_ = 0;
  std::optional<std::string> outage_;   // in this batch
  std::optional<Time> lag_deadline_;    // set by this batch's first miss, so a batch waits only once
  std::map<std::string, Miss> misses_;  // by path
};

}  // namespace sluice::format
