// SPDX-License-Identifier: Apache-2.0
// Kafka's FileStreamSourceConnector and FileStreamSinkConnector.
#include "runtime/modules/connect/translation/classes/classes.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

std::string take_stream_file(Job& job) {
  std::string path = job.keys.take("file", "");
  if (path.empty()) {
    job.keys.refuse("file", "a file is required; the daemon has no standard input or output for records");
  } else if (!path.starts_with('/')) {
    job.warnings.emplace_back("file is relative to the directory of the connector file, not to the working directory");
  }
  return path;
}

void translate_file_source(Job& job) {
  std::string pattern;
  for (const char c : take_stream_file(job)) {
    if (std::string_view("*?[]{}\\").contains(c)) pattern += '\\';
    pattern += c;
  }
  job.plugin = "file_source";
  job.plugin_config = {{"paths", boost::json::array(1, boost::json::value(pattern))},
                       {"exclude", boost::json::array()},
                       {"encoding", "UTF-8"},
                       {"detect_format", false},
                       {"include_metadata", false},
                       {"include_timestamp", true},
                       {"partial_line_wait", "never"},
                       {"max_line_bytes", "8MiB"},
                       {"long_line", "stop"}};
  const std::string topic = job.keys.require("topic");
  boost::json::object entry = stream_entry(job.keys, "topic", topic);
  // Only a transform gives a line a key. Without one, the partitioner of an existing topic does not matter.
  if (job.transforms.empty()) entry = boost::json::object{{"kafka_topic", topic}};
  job.streams.emplace_back(std::move(entry));
  // Only a transform can give a line a key.
  constexpr std::string_view kPartitions = "topic.creation.default.partitions";
  if (!job.transforms.empty() && job.keys.take_integer(kPartitions, -1).value_or(1) > 1)
    job.keys.refuse(kPartitions, "Sluice writes a file's lines to one partition, whatever keys the transforms give them");
  job.keys.harmless("batch.size", "it tunes batches");
  job.value_format = required_value_format(job, job.value_converter, ConverterKind::kString);
  if (job.value_converter.kind == ConverterKind::kBytes && job.transforms.empty())
    job.keys.refuse("value.converter", "ByteArrayConverter cannot write lines, in Connect either; use StringConverter");
}

void translate_file_sink(Job& job) {
  job.plugin = "file_sink";
  job.plugin_config = {{"path", take_stream_file(job)}, {"format", "raw"}, {"tombstone_text", "null"}};
  job.value_format = kStringConverter;
  if (job.value_converter.kind == ConverterKind::kBytes && job.transforms.empty())
    job.keys.refuse("value.converter", "with ByteArrayConverter, Connect writes the addresses of Java objects; use StringConverter");
}

}  // namespace

std::vector<ConnectorClass> file_classes() {
  return {{{"org.apache.kafka.connect.file.FileStreamSourceConnector"}, true, translate_file_source, {"file", "topic", "batch.size"}},
          {{"org.apache.kafka.connect.file.FileStreamSinkConnector"}, false, translate_file_sink, {"file"}}};
}

}  // namespace sluice::connect
