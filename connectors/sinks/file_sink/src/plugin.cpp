// SPDX-License-Identifier: Apache-2.0
#include "file_sink.hpp"

#include "connectors/lib/parquet/codes.hpp"
#include "connectors/lib/writers/codes.hpp"

constexpr sluice::Code kFileSinkCodes[] = {
    {"file.directory", sluice::CodeKind::kRetry,
     "file_sink cannot write to the directory of `path`. Check that it exists and is writable. Under systemd, add it to ReadWritePaths= "
     "and note that PrivateTmp= hides /tmp."},
    {"file.io", sluice::CodeKind::kRetry, "Reading or writing a file failed; the text names it and the reason."},
    {"file.mismatch", sluice::CodeKind::kConflict,
     "The output file does not match file_sink's position file, or belongs to another data directory. The message gives the difference."},
    {"file.new_column", sluice::CodeKind::kConflict,
     "A new field started a new CSV file, and the earlier rows were renamed. List the fields in `csv.columns` to keep one file."},
    {"file.no_space", sluice::CodeKind::kRetry,
     "The output file system is full. No records are lost; the sink resumes when space is available."},
    {"file.plain_text", sluice::CodeKind::kInvalidInput,
     "The name of file_sink's output promises Parquet or compression, but the sink writes plain text. `sluice copy` and s3_sink write "
     "those formats."},
};

SLUICE_PLUGIN("file_sink", SLUICE_SDK_VERSION, sluice::file_sink::FileSink);
SLUICE_CODES(kFileSinkCodes, sluice::kParquetCodes, sluice::kWriterCodes);
