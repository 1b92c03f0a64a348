// SPDX-License-Identifier: Apache-2.0
#include "source_template.hpp"

SLUICE_PLUGIN("source_template", SLUICE_PROJECT_VERSION, source_template_connector::SourceTemplate);
