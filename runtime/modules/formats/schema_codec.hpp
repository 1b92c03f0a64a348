// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "runtime/modules/formats/registry.hpp"
#include "runtime/modules/formats/subject.hpp"
#include "runtime/transform/codec.hpp"
#include "runtime/transform/row_schema.hpp"

namespace sluice::format {

// A codec whose schemas come from a file or a registry. With a registry, it reads and writes the framing of framing.hpp.
class SchemaCodec final : public transform::Codec, public transform::RowSchemaReader {
 public:
  struct Settings {
    std::string_view name{};
    std::uint16_t format = 0;
    std::unique_ptr<Schema> schema{};  // from a file; required without a registry
    std::optional<Registry> registry{};
    std::function<std::unique_ptr<Schema>(const SchemaTexts&)> parse{};
    SubjectTemplate subject{};  // empty means {topic}-value, or {topic}-key
    std::int64_t version = 0;
    bool auto_register = false;
    bool column_types = false;
    bool default_column_types = false;
  };

  explicit SchemaCodec(Settings settings) : settings_(std::move(settings)) {}

  Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) override;
  Result<transform::FormatLabel> encode(const Value& value, std::string& out) override { return encode_for({}, value, out); }
  Result<transform::FormatLabel> encode_for(const transform::Destination& to, const Value& value, std::string& out) override;
  void use_for_keys() override { for_keys_ = true; }
  void start_batch() override {
    if (settings_.registry) settings_.registry->start_batch();
  }
  [[nodiscard]] std::string_view schema_header() const override;
  [[nodiscard]] std::string_view column_types() override { return settings_.column_types ? decoded_with_->column_types() : ""; }
  [[nodiscard]] std::string_view default_column_types() override {
    return settings_.default_column_types ? decoded_with_->column_types() : "";
  }
  [[nodiscard]] const transform::RowSchema* row_schema() override;
  void cancel() override {
    if (settings_.registry) settings_.registry->cancel();
  }

 private:
  // The schema of an id never changes, so an unusable one is remembered too.
  struct Fetched {
    std::unique_ptr<Schema> schema{};
    std::string problem{};
  };
  struct Target {
    std::uint32_t id = 0;
    Schema* schema = nullptr;
  };

  [[nodiscard]] Schema& schema_of(const SchemaId& id);
  [[nodiscard]] Target target_for(const transform::Destination& to);
  [[nodiscard]] Target find_target(const std::string& subject);

  Settings settings_;
  bool for_keys_ = false;
  Schema* decoded_with_ = nullptr;
  std::map<SchemaId, Fetched> by_id_;  // never evicted: values decoded earlier in the batch point into their schema
  std::map<std::string, Target> by_subject_;
};

}  // namespace sluice::format
