export const placementApiPort = 8778;
