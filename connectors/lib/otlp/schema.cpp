// SPDX-License-Identifier: Apache-2.0
#include "schema.hpp"

namespace sluice::otlp {
namespace {

using enum Kind;

constexpr Field attribute_list(std::uint32_t number, std::string_view name = "attributes", std::string_view alias = {}) {
  return {number, name, kMessage, kRepeated | kAlways, &kKeyValue, alias};
}
constexpr Field dropped_attributes(std::uint32_t number, std::string_view alias = {}) {
  return {number, "dropped_attributes_count", kUint32, 0, nullptr, alias};
}
constexpr Field children(std::uint32_t number, std::string_view name, const Message& message) {
  return {number, name, kMessage, kRepeated | kChildren, &message};
}
constexpr Field renamed(std::uint32_t number, std::string_view name, Kind kind, std::string_view alias, unsigned flags = 0) {
  return {number, name, kind, flags, nullptr, alias};
}

// Common to all signals.
constexpr Field kArrayFields[] = {{1, "values", kMessage, kRepeated, &kAnyValue}};
constexpr Message kArray{kArrayFields};
constexpr Field kMapFields[] = {{1, "values", kMessage, kRepeated, &kKeyValue}};
constexpr Message kMap{kMapFields};
constexpr Field kAnyValueFields[] = {{kStringValue, "string_value", kString, kOneOf},
                                     {kBoolValue, "bool_value", kBool, kOneOf},
                                     {kIntValue, "int_value", kInt64, kOneOf},
                                     {kDoubleValue, "double_value", kDouble, kOneOf},
                                     {kArrayValue, "array_value", kMessage, kOneOf, &kArray},
                                     {kMapValue, "kvlist_value", kMessage, kOneOf, &kMap},
                                     {kBytesValue, "bytes_value", kBytes, kOneOf}};
constexpr Field kKeyValueFields[] = {{1, "key", kString}, {2, "value", kMessage, 0, &kAnyValue}};

constexpr Field kEntityFields[] = {
    {1, "schema_url", kString}, {2, "type", kString}, {3, "id_keys", kString, kRepeated}, {4, "description_keys", kString, kRepeated}};
constexpr Message kEntity{kEntityFields};
constexpr Field kResourceFields[] = {attribute_list(1, "attributes", "resource"),
                                     dropped_attributes(2, "resource_dropped_attributes_count"),
                                     {3, "entity_refs", kMessage, kRepeated, &kEntity, "resource_entity_refs"}};
constexpr Message kResource{kResourceFields, "resource_unknown_fields"};
constexpr Field kScopeFields[] = {renamed(1, "name", kString, "scope_name"),
                                  renamed(2, "version", kString, "scope_version"),
                                  {3, "attributes", kMessage, kRepeated, &kKeyValue, "scope_attributes"},
                                  dropped_attributes(4, "scope_dropped_attributes_count")};
constexpr Message kScope{kScopeFields, "scope_unknown_fields"};

// The three messages around a signal's items.
struct Envelope {
  constexpr Envelope(std::string_view resources, std::string_view scopes, std::string_view items, const Message& item)
      : scope_fields{{1, "scope", kMessage, kInline, &kScope},
                     children(2, items, item),
                     renamed(3, "schema_url", kString, "scope_schema_url")},
        resource_fields{{1, "resource", kMessage, kInline, &kResource},
                        children(2, scopes, by_scope),
                        renamed(3, "schema_url", kString, "resource_schema_url")},
        request_fields{children(1, resources, by_resource)} {}

  Field scope_fields[3];
  Message by_scope{scope_fields, "scope_group_unknown_fields"};
  Field resource_fields[3];
  Message by_resource{resource_fields, "resource_group_unknown_fields"};
  Field request_fields[1];
  Message request{request_fields, "request_unknown_fields"};
};

// Logs.
constexpr Field kLogFields[] = {{3, "severity_text", kString},
                                {2, "severity_number", kInt32},
                                {5, "body", kMessage, 0, &kAnyValue},
                                {12, "event_name", kString},
                                attribute_list(6),
                                {9, "trace_id", kId},
                                {10, "span_id", kId},
                                {8, "flags", kFixed32},
                                {1, "time_unix_nano", kFixed64},
                                {11, "observed_time_unix_nano", kFixed64},
                                dropped_attributes(7)};
constexpr Envelope kLogs("resource_logs", "scope_logs", "log_records", kLogRecord);

// Traces.
constexpr Field kSpanEventFields[] = {{1, "time_unix_nano", kFixed64}, {2, "name", kString}, attribute_list(3), dropped_attributes(4)};
constexpr Message kSpanEvent{kSpanEventFields};
constexpr Field kLinkFields[] = {{1, "trace_id", kId}, {2, "span_id", kId},   {3, "trace_state", kString},
                                 attribute_list(4),    dropped_attributes(5), {6, "flags", kFixed32}};
constexpr Message kLink{kLinkFields};
constexpr Field kStatusFields[] = {renamed(3, "code", kInt32, "status_code", kAlways), renamed(2, "message", kString, "status_message")};
constexpr Message kStatus{kStatusFields, "status_unknown_fields"};
constexpr Field kSpanFields[] = {{5, "name", kString},
                                 {6, "kind", kInt32, kAlways},
                                 {1, "trace_id", kId},
                                 {2, "span_id", kId},
                                 {4, "parent_span_id", kId},
                                 {15, "status", kMessage, kInline, &kStatus},
                                 attribute_list(9),
                                 {11, "events", kMessage, kRepeated, &kSpanEvent},
                                 {13, "links", kMessage, kRepeated, &kLink},
                                 {3, "trace_state", kString},
                                 {16, "flags", kFixed32},
                                 {7, "start_time_unix_nano", kFixed64},
                                 {8, "end_time_unix_nano", kFixed64},
                                 dropped_attributes(10),
                                 {12, "dropped_events_count", kUint32},
                                 {14, "dropped_links_count", kUint32}};
constexpr Message kSpan{kSpanFields};
constexpr Envelope kTraces("resource_spans", "scope_spans", "spans", kSpan);

// Metrics.
constexpr Field kStartTime{2, "start_time_unix_nano", kFixed64};
constexpr Field kPointTime{3, "time_unix_nano", kFixed64};
constexpr Field kCount{4, "count", kFixed64, kAlways};
constexpr Field kAsInt = renamed(6, "as_int", kSfixed64, "value", kOneOf);

constexpr Field kExemplarFields[] = {{2, "time_unix_nano", kFixed64},
                                     renamed(3, "as_double", kDouble, "value", kOneOf),
                                     kAsInt,
                                     {5, "trace_id", kId},
                                     {4, "span_id", kId},
                                     attribute_list(7, "filtered_attributes")};
constexpr Message kExemplar{kExemplarFields};
constexpr Field exemplar_list(std::uint32_t number) {
  return {number, "exemplars", kMessage, kRepeated, &kExemplar};
}

constexpr Field kNumberFields[] = {renamed(4, "as_double", kDouble, "value", kOneOf),
                                   kAsInt,
                                   attribute_list(7),
                                   exemplar_list(5),
                                   {8, "flags", kUint32},
                                   kStartTime,
                                   kPointTime};
constexpr Message kNumberPoint{kNumberFields};
constexpr Field kHistogramPointFields[] = {kCount,
                                           {5, "sum", kDouble},
                                           {11, "min", kDouble},
                                           {12, "max", kDouble},
                                           {6, "bucket_counts", kFixed64, kRepeated},
                                           {7, "explicit_bounds", kDouble, kRepeated},
                                           attribute_list(9),
                                           exemplar_list(8),
                                           {10, "flags", kUint32},
                                           kStartTime,
                                           kPointTime};
constexpr Message kHistogramPoint{kHistogramPointFields};
constexpr Field kBucketsFields[] = {{1, "offset", kSint32, kAlways}, {2, "bucket_counts", kUint64, kRepeated}};
constexpr Message kBuckets{kBucketsFields};
constexpr Field kExponentialPointFields[] = {kCount,
                                             {5, "sum", kDouble},
                                             {12, "min", kDouble},
                                             {13, "max", kDouble},
                                             {6, "scale", kSint32, kAlways},
                                             {7, "zero_count", kFixed64, kAlways},
                                             {14, "zero_threshold", kDouble, kAlways},
                                             {8, "positive", kMessage, 0, &kBuckets},
                                             {9, "negative", kMessage, 0, &kBuckets},
                                             attribute_list(1),
                                             exemplar_list(11),
                                             {10, "flags", kUint32},
                                             kStartTime,
                                             kPointTime};
constexpr Message kExponentialPoint{kExponentialPointFields};
constexpr Field kQuantileFields[] = {{1, "quantile", kDouble, kAlways}, {2, "value", kDouble, kAlways}};
constexpr Message kQuantile{kQuantileFields};
constexpr Field kSummaryPointFields[] = {kCount,
                                         {5, "sum", kDouble, kAlways},
                                         {6, "quantile_values", kMessage, kRepeated, &kQuantile},
                                         attribute_list(7),
                                         {8, "flags", kUint32},
                                         kStartTime,
                                         kPointTime};
constexpr Message kSummaryPoint{kSummaryPointFields};

constexpr Field kTemporality{2, "aggregation_temporality", kInt32, kAlways};
constexpr std::string_view kDataUnknown = "data_unknown_fields";
constexpr Field kGaugeFields[] = {children(1, "data_points", kNumberPoint)};
constexpr Message kGauge{kGaugeFields, kDataUnknown};
constexpr Field kSumFields[] = {children(1, "data_points", kNumberPoint), kTemporality, {3, "is_monotonic", kBool, kAlways}};
constexpr Message kSum{kSumFields, kDataUnknown};
constexpr Field kHistogramFields[] = {children(1, "data_points", kHistogramPoint), kTemporality};
constexpr Message kHistogram{kHistogramFields, kDataUnknown};
constexpr Field kExponentialFields[] = {children(1, "data_points", kExponentialPoint), kTemporality};
constexpr Message kExponential{kExponentialFields, kDataUnknown};
constexpr Field kSummaryFields[] = {children(1, "data_points", kSummaryPoint)};
constexpr Message kSummary{kSummaryFields, kDataUnknown};
constexpr Field kMetricFields[] = {{1, "name", kString},
                                   {2, "description", kString},
                                   {3, "unit", kString},
                                   {12, "metadata", kMessage, kRepeated, &kKeyValue},
                                   {5, "gauge", kMessage, kOneOf | kChildren, &kGauge},
                                   {7, "sum", kMessage, kOneOf | kChildren, &kSum},
                                   {9, "histogram", kMessage, kOneOf | kChildren, &kHistogram},
                                   {10, "exponential_histogram", kMessage, kOneOf | kChildren, &kExponential},
                                   {11, "summary", kMessage, kOneOf | kChildren, &kSummary}};
constexpr Message kMetric{kMetricFields, "metric_unknown_fields"};
constexpr Envelope kMetrics("resource_metrics", "scope_metrics", "metrics", kMetric);

// Only JSON tells the three counts apart.
constexpr Field kPartialSuccessFields[] = {
    {1, "rejected_log_records", kInt64}, {1, "rejected_spans", kInt64}, {1, "rejected_data_points", kInt64}, {2, "error_message", kString}};
constexpr Message kPartialSuccess{kPartialSuccessFields};
constexpr Field kResponseFields[] = {{1, "partial_success", kMessage, 0, &kPartialSuccess}};

}  // namespace

constexpr Message kAnyValue{kAnyValueFields};
constexpr Message kKeyValue{kKeyValueFields};
constexpr Message kLogRecord{kLogFields};
constexpr Message kExportResponse{kResponseFields};

constexpr std::array<Signal, 3> kSignals{{
    {"logs", "/v1/logs", "/opentelemetry.proto.collector.logs.v1.LogsService/Export", kLogs.request,
     "struct<timestamp:timestamptz,service_name:string,severity_text:string,severity_number:int32,message:string,body:json,"
     "event_name:string,attributes:json,trace_id:string,span_id:string,resource:json,scope_name:string,scope_version:string,"
     "scope_attributes:json>"},
    {"spans", "/v1/traces", "/opentelemetry.proto.collector.trace.v1.TraceService/Export", kTraces.request,
     "struct<timestamp:timestamptz,service_name:string,name:string,kind:int32,duration_ns:int64,trace_id:string,span_id:string,"
     "parent_span_id:string,status_code:int32,status_message:string,attributes:json,events:json,links:json,resource:json,"
     "scope_name:string,scope_version:string,scope_attributes:json>"},
    {"metrics", "/v1/metrics", "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", kMetrics.request,
     "struct<timestamp:timestamptz,service_name:string,name:string,type:string,unit:string,description:string,value:double,count:int64,"
     "sum:double,min:double,max:double,bucket_counts:json,explicit_bounds:json,zero_threshold:double,positive:json,negative:json,"
     "quantile_values:json,attributes:json,exemplars:json,metadata:json,resource:json,scope_name:string,scope_version:string,"
     "scope_attributes:json>"},
}};

WireType wire_type_of(Kind kind) {
  if (kind == kString || kind == kBytes || kind == kId || kind == kMessage) return WireType::kBytes;
  if (kind == kFixed64 || kind == kSfixed64 || kind == kDouble) return WireType::kFixed64;
  return kind == kFixed32 ? WireType::kFixed32 : WireType::kVarint;
}

}  // namespace sluice::otlp
