// SPDX-License-Identifier: Apache-2.0
// Turns a ZIP archive or an Excel workbook into ordinary files, which a load then reads.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/readers/survey/survey_input.hpp"

namespace sluice::containers {

class SheetChoices;

// Returns false if the file is neither. Otherwise it writes each member or sheet to `directory`, and adds it to `inputs` without `name`
// and `read`. A file there keeps its inode while its content is the same, so a load can resume. Throws ContainerError and CancelledError.
[[nodiscard]] bool unpack(const std::string& path, const std::string& directory, std::vector<readers::SurveyInput>& inputs,
                          const std::stop_token& stop, SheetChoices* choices = nullptr);

}  // namespace sluice::containers
