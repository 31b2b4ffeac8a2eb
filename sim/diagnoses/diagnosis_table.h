// `holdfast-sim --diagnoses`: runs many seeds of diagnosis.h, and prints what was injected against
// what was diagnosed. Starts threads of its own.
#pragma once

#include "sim/campaign.h"

namespace sim {

/// Returns the exit code: 1 if a seed has failed, otherwise 0.
int run_diagnoses(const CampaignOptions& options);
/// The same for the seeds of outages.h.
int run_outages(const CampaignOptions& options);

}  // namespace sim
