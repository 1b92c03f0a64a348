// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "runtime/transform/codec.hpp"
#include "runtime/transform/format/registry.hpp"

namespace sluice::format {

// A codec whose schemas come from a file or a registry. With a registry, a payload starts with a zero byte and a big-endian 32-bit id.
class SchemaCodec final : public transform::Codec {
 public:
  struct Settings {
    std::string_view name{};
    std::uint16_t format = 0;
    std::unique_ptr<Schema> schema{};  // from a file; required without a registry
    std::optional<Registry> registry{};
    std::function<std::unique_ptr<Schema>(const SchemaTexts&)> parse{};
    std::string subject{};
    std::int64_t version = 0;
    bool auto_register = false;
  };

  explicit SchemaCodec(Settings settings) : settings_(std::move(settings)) {}

  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override;
  Result<transform::FormatLabel> encode(const Value& value, std::string& out) override;
  void cancel() override {
    if (settings_.registry) settings_.registry->cancel();
  }

 private:
  [[nodiscard]] Schema& take_frame(std::string_view& payload);
  void find_output_schema();

  Settings settings_;
  std::map<std::uint32_t, std::unique_ptr<Schema>> by_id_;
  std::optional<std::uint32_t> output_id_;
};

}  // namespace sluice::format
