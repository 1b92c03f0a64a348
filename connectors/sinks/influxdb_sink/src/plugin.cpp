// SPDX-License-Identifier: Apache-2.0
#include "influxdb_sink.hpp"

constexpr sluice::Code kInfluxdbSinkCodes[] = {
    {"influxdb.rejected", sluice::CodeKind::kInvalidInput,
     "The record cannot be written as a point, or InfluxDB dropped the point. InfluxDB drops a point for a field type conflict or its "
     "retention policy. The sink rejects a tombstone, a record without fields, a missing or invalid `time_field`, an integer beyond 2^53 "
     "outside `integer_fields`, a measurement that starts with #, two values that would get the same name, and a name or tag "
     "value with a control character, or with a backslash at its end or before a comma, space, equals sign or quote. "
     "For a type conflict, add a `cast` transform with a `fallback`."},
    {"influxdb.nested", sluice::CodeKind::kInvalidInput,
     "An object or array with a number was stored as JSON text. Set `nested` to choose between fields and text."},
    {"influxdb.merged", sluice::CodeKind::kConflict,
     "Two records of one batch had the same measurement, tags and time, but different text fields. InfluxDB keeps only the later values."},
};

SLUICE_PLUGIN("influxdb_sink", SLUICE_SDK_VERSION, sluice::influxdb_sink::InfluxdbSink);
SLUICE_CODES(kInfluxdbSinkCodes);
