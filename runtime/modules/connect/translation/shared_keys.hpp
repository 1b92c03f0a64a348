// SPDX-License-Identifier: Apache-2.0
// The keys that Connect's framework reads for every class.
#pragma once

#include "runtime/modules/connect/translation/connector_class.hpp"

namespace sluice::connect {

// Sets both converters of the job. `worker` reads the worker's properties, and takes the refusals of an inherited converter.
void read_converters(Job& job, Keys& worker, bool is_source);
// Adds the format settings and transforms that turn the plugin's encoding into the topic's, or the reverse.
void write_conversion(const Job& job, bool is_source, boost::json::object& definition);
// Returns the format of a source's text or bytes, which have a schema that is not optional. `kind` is kString or kBytes.
[[nodiscard]] boost::json::value required_value_format(const Job& job, const Converter& converter, ConverterKind kind);

void read_transforms(Job& job, bool is_source);
// Gives a transform the options and defaults of the Debezium version that the job was probably written for. Its keys begin with `prefix`.
void apply_debezium_version(Job& job, boost::json::object& step, const std::string& prefix, bool is_source);

// Reads a sink's topics and sets its streams.
void read_topics(Job& job);
// Adds the options of topic.creation.* to a source's streams.
void read_topic_creation(Job& job, Keys& worker);
// Reads errors.*, the overrides of Kafka's clients and the worker's bookkeeping. Returns top-level settings of the definition.
[[nodiscard]] boost::json::object read_framework_keys(Job& job, Keys& worker, bool is_source);

// Says why a class is not supported, and how to run it.
[[nodiscard]] std::string unsupported_class_reason(std::string_view name);

}  // namespace sluice::connect
