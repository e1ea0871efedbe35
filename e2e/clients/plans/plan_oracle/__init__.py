"""An oracle of plans. It finds the statements whose answer the planner changes."""
