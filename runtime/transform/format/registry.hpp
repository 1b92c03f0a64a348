// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <stop_token>

#include "runtime/transform/format/schema.hpp"

namespace sluice::format {

struct RegistrySettings {
  std::string url{};
  std::string schema_type{};  // AVRO or PROTOBUF
  std::string username{};
  std::string password{};
  std::string token{};
  std::string ca_file{};
  std::chrono::milliseconds timeout{5000};
};

// The registry gave no usable response. No record is at fault.
struct RegistryError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A blocking client for a Confluent-compatible schema registry. Throws RegistryError, or FormatError if the registry states that an id
// does not exist or that a schema has another type.
class Registry {
 public:
  explicit Registry(RegistrySettings settings) : settings_(std::move(settings)) {}

  [[nodiscard]] SchemaTexts schema(std::uint32_t id) const;
  // Version 0 is the latest.
  [[nodiscard]] std::uint32_t id_of_version(std::string_view subject, std::int64_t version) const;
  [[nodiscard]] std::uint32_t id_of_schema(std::string_view subject, std::string_view text, bool register_it) const;
  // Makes the running request and all later ones throw RegistryError. [any thread]
  void cancel() { stop_.request_stop(); }

 private:
  // A GET, or a POST if there is a body.
  [[nodiscard]] Value request(const std::string& path, const std::string& body, Arena& arena) const;
  void collect(const std::string& name, const std::string& path, std::set<std::string>& seen, SchemaTexts& texts) const;

  RegistrySettings settings_;
  std::stop_source stop_;
};

// An http or https URL without a query or fragment.
[[nodiscard]] bool is_registry_url(const std::string& url);

}  // namespace sluice::format
